/** `quorate file get | set | watch | ls`. */

import { buffer } from "node:stream/consumers";

import { type Chubby, type FileContents, hasReason, type OpenFile } from "@quorate/chubby/client";

import type { ClusterFlags } from "../cluster/endpoints.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { shown } from "../terminal/printable.ts";
import { table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { untilSignal, withFile, withFileForLong } from "./cell.ts";

const NEWLINE = 0x0a;

export interface SetFlags extends ClusterFlags {
  readonly generation?: number;
}

export async function get(name: string, flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const file = await withFile(name, flags, (cell, path) => cell.read(path));
  if (file === undefined) throw new CliError({ code: "usage", reason: `${name} does not exist` });
  print(file, flags, terminal);
  return EXIT.fine;
}

export async function set(name: string, contents: string, flags: SetFlags, terminal: Terminal): Promise<ExitStatus> {
  const bytes = contents === "-" ? await buffer(process.stdin) : Buffer.from(contents);
  const generation = await withFile(name, flags, async (cell, path) => {
    // Without --generation, a missing file is created together with its contents. With --generation, the file must
    // already exist.
    const isNew = flags.generation === undefined;
    const file = await cell.open(path, isNew ? { create: "may", contents: bytes } : {});
    return file.isCreated ? file.instance : file.write(bytes, { generation: flags.generation });
  });
  const text = flags.json === true ? JSON.stringify({ generation }) : `OK, generation ${generation}`;
  terminal.write(`${text}\n`);
  return EXIT.fine;
}

/**
 * Prints a file whenever it changes, until the process receives a signal. A value that is overwritten quickly may be
 * skipped.
 */
export async function watch(name: string, flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  let wake = (): void => {};
  const onEvent = (): void => wake();
  const interest = { rights: ["read"], interests: ["contents"], onEvent } as const;
  const follow = async (cell: Chubby, path: string): Promise<never> => {
    let file: OpenFile | undefined;
    let generation = -1;
    for (;;) {
      const event = new Promise<void>((resolve) => (wake = resolve));
      let found: FileContents;
      try {
        file = file?.isOpen === true ? file : await cell.open(path, interest);
        found = await file.read();
      } catch (error) {
        // Retry forever, so that the watch survives an outage of any length.
        if (hasReason(error, "unreachable", "expired")) continue;
        throw error;
      }
      if (found.stat.contentGeneration !== generation) {
        print(found, flags, terminal);
        // Each value begins on a line of its own.
        if (flags.json !== true && found.contents.at(-1) !== NEWLINE) terminal.write("\n");
      }
      generation = found.stat.contentGeneration;
      await event;
    }
  };
  const work = (cell: Chubby, path: string): Promise<undefined> => {
    return untilSignal(cell, () => follow(cell, path));
  };
  await withFileForLong(name, flags, work, { onEvent });
  return EXIT.fine;
}

export async function list(directory: string = "/", flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const files = await withFile(directory, flags, (cell, path) => cell.list(path));
  if (flags.json === true) {
    terminal.write(`${JSON.stringify(files)}\n`);
    return EXIT.fine;
  }
  const rows = files.map(({ path, isDirectory, isEphemeral, length, contentGeneration }) => {
    const name = isDirectory ? `${path}/` : path;
    const size = isDirectory ? "" : String(length);
    return [name, size, String(contentGeneration), isEphemeral ? "ephemeral" : ""];
  });
  const columns = [
    { title: "NAME" },
    { title: "BYTES", align: "right" },
    { title: "GENERATION", align: "right" },
    { title: "" },
  ] as const;
  terminal.write(table(columns, rows, terminal.paint));
  return EXIT.fine;
}

function print({ contents, stat }: FileContents, { json }: ClusterFlags, terminal: Terminal): void {
  if (json !== true) terminal.write(shown(contents, terminal));
  else {
    const text = contents.toBase64();
    terminal.write(`${JSON.stringify({ ...stat, contents: text })}\n`);
  }
}
