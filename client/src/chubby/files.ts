/**
 * Maps keys to Chubby files: the key `a/b` is the file `/a/b`. An empty file counts as a missing key. That lets us
 * create the file first, which no lock can guard, and then set the key with a write that a lock does guard.
 */

import { type CallOptions, type Limit, QuorateError } from "@quorate/calls";
import { type Chubby, type FileContents, hasReason } from "@quorate/chubby/client";

import { bytesOfValue, checkKey, type Entry, type Keys, textOf } from "../keys.ts";
import type { State } from "../service.ts";

/** Returns the options that make one of Chubby's calls stop together with the application's call. */
export function optionsOf(limit: Limit | undefined): CallOptions | undefined {
  return limit && { signal: limit.signal, timeoutMs: limit.timeoutMs };
}

export function pathOf(key: string): string {
  checkKey(key);
  return `/${key}`;
}

/** @throws QuorateError for an empty value */
export function contentsOf(value: string | Uint8Array): Uint8Array {
  const contents = bytesOfValue(value);
  if (contents.length > 0) return contents;
  throw new QuorateError("refused", "Chubby cannot store an empty value: delete the key instead");
}

/** The directory that contains all keys with a prefix. */
function directoryOf(prefix: string): string {
  return `/${prefix.slice(0, Math.max(0, prefix.lastIndexOf("/")))}`;
}

/** @param onDirectory - Called before a directory is read. */
export async function readState(
  cell: Chubby,
  keys: Keys,
  options: CallOptions | undefined,
  onDirectory: (path: string) => Promise<void> = () => Promise.resolve(),
): Promise<State> {
  const paths =
    typeof keys === "string"
      ? [pathOf(keys)]
      : await filesIn(cell, directoryOf(keys.prefix), `/${keys.prefix}`, options, onDirectory);
  const files = await Promise.all(paths.map(async (path) => entryOf(path, await cell.read(path, options))));
  const entries = files.filter((entry) => entry !== undefined);
  return { revision: Math.max(0, ...entries.map(({ revision }) => revision)), entries };
}

async function filesIn(
  cell: Chubby,
  directory: string,
  prefix: string,
  options: CallOptions | undefined,
  onDirectory: (path: string) => Promise<void>,
): Promise<readonly string[]> {
  await onDirectory(directory);
  const children = await cell.list(directory, options).catch((error: unknown) => {
    if (hasReason(error, "notFound")) return [];
    throw error;
  });
  const paths: string[] = [];
  for (const { path, isDirectory } of children) {
    if (!path.startsWith(prefix)) continue;
    if (isDirectory) paths.push(...(await filesIn(cell, path, prefix, options, onDirectory)));
    else paths.push(path);
  }
  return paths;
}

function entryOf(path: string, file: FileContents | undefined): Entry | undefined {
  if (file === undefined || file.contents.length === 0) return undefined;
  const { contents: bytes, stat } = file;
  return { key: path.slice(1), value: textOf(bytes), bytes, revision: stat.contentGeneration };
}
