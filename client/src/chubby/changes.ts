/** Writes and deletes keys on Chubby, which can only change one file at a time. */

import { type CallOptions, type Limit, QuorateError } from "@quorate/calls";
import { type Chubby, hasReason, type OpenFile } from "@quorate/chubby/client";

import { afterPart, type Commit, type Committed, type Condition, type KeyChange } from "../service.ts";
import { contentsOf, optionsOf, pathOf, readState } from "./files.ts";
import { withoutLocks } from "./locks.ts";

interface FileChange {
  readonly path: string;
  /** The file's new contents, or undefined to delete it. */
  readonly contents: Uint8Array | undefined;
  /** The revision that the file must have for the change to apply. 0 means that the key must not exist. */
  readonly revision: number | undefined;
  /** The sequencer of a lock that must still be held for the change to apply. */
  readonly sequencer: string | undefined;
}

/** Applies changes to a single key, or deletes the keys with a prefix one at a time. */
export async function commit(
  cell: Chubby,
  { changes, conditions = [], place }: Commit,
  limit?: Limit,
): Promise<Committed> {
  const options = optionsOf(limit);
  const changed = changes.map((each) => (each.type === "put" ? each.key : each.keys));
  if (new Set([...changed, ...conditions.map(({ key }) => key)]).size > 1) {
    const advice = "change them one by one under a lock, or use a cluster with etcd";
    throw new QuorateError("refused", `Chubby has no transactions of several keys: ${advice}`);
  }
  const [condition] = conditions;
  const sequencer = place?.proof;
  if (sequencer !== undefined && !(await cell.check(sequencer, options))) return { type: "lost" };
  const files = (await Promise.all(changes.map((change) => filesOf(cell, change, options)))).flat();
  // Check the condition even if there is nothing to delete, because another client may have deleted the key since it
  // was read.
  if (files.length === 0 && condition !== undefined && !(await holds(cell, condition, options))) {
    return { type: "conflict" };
  }
  let [revision, deleted] = [0, 0];
  for (const file of files) {
    const isPartial = deleted > 0;
    const changing = changeFile(cell, { ...file, revision: condition?.revision, sequencer }, limit);
    const result = await changing.catch((error: unknown): never => {
      throw isPartial ? afterPart(error) : error;
    });
    if (result.type === "lost") return { ...result, isPartial };
    if (result.type !== "committed") return result;
    revision = result.revision;
    deleted += result.deleted;
  }
  return { type: "committed", revision, deleted };
}

async function holds(cell: Chubby, { key, revision }: Condition, options?: CallOptions): Promise<boolean> {
  const { entries } = await readState(cell, key, options);
  return (entries[0]?.revision ?? 0) === revision;
}

async function filesOf(
  cell: Chubby,
  change: KeyChange,
  options?: CallOptions,
): Promise<readonly Pick<FileChange, "path" | "contents">[]> {
  if (change.type === "put") {
    return [{ path: pathOf(change.key), contents: contentsOf(change.value) }];
  }
  if (typeof change.keys === "string") {
    const path = pathOf(change.keys);
    // Delete the file even if it is empty and so counts as a missing key. Otherwise a lease could not create that key
    // later, because the file would still exist.
    const isFile = (await cell.read(path, options))?.stat.isDirectory === false;
    return isFile ? [{ path, contents: undefined }] : [];
  }
  const { entries } = await withoutLocks(cell, await readState(cell, change.keys, options), options);
  return entries.map(({ key }) => ({ path: pathOf(key), contents: undefined }));
}

async function changeFile(cell: Chubby, change: FileChange, limit?: Limit): Promise<Committed> {
  const options = optionsOf(limit);
  const { path, contents, revision, sequencer } = change;
  for (;;) {
    let mayHaveChanged = false;
    try {
      const create = contents === undefined ? "never" : "may";
      const file = await cell.open(path, { create, ...options });
      try {
        if (sequencer !== undefined) await file.setSequencer(sequencer, options);
        mayHaveChanged = true;
        if (limit !== undefined) limit.writes++;
        return await changeOpened(file, change, options);
      } finally {
        // A failure to close is harmless, because the handle is released with the session.
        void file.closeNow().catch(() => {});
      }
    } catch (error) {
      // The session has expired, for example because the process was paused. The next attempt opens a new session.
      if (hasReason(error, "expired") && !mayHaveChanged) continue;
      if (hasReason(error, "staleSequencer")) return { type: "lost" };
      if (hasReason(error, "notFound") && revision === undefined) {
        return { type: "committed", revision: 0, deleted: 0 };
      }
      // Another client has changed or deleted the file.
      if (!hasReason(error, "staleGeneration", "invalidHandle", "notFound")) throw error;
      if (revision !== undefined) return { type: "conflict" };
    }
  }
}

async function changeOpened(
  file: OpenFile,
  { contents, revision }: FileChange,
  options?: CallOptions,
): Promise<Committed> {
  if (contents !== undefined && revision === undefined) {
    return { type: "committed", revision: await file.write(contents, options), deleted: 0 };
  }
  const { contents: before, stat } = await file.read(options);
  const current = before.length === 0 ? 0 : stat.contentGeneration;
  if (revision !== undefined && revision !== current) return { type: "conflict" };
  const deleted = contents === undefined && current > 0 ? 1 : 0;
  if (contents === undefined && revision === undefined) {
    await file.delete(options);
    return { type: "committed", revision: current, deleted };
  }
  // Chubby has no conditional delete, so we write empty contents instead. An empty file counts as a missing key.
  const expected = revision === undefined ? undefined : stat.contentGeneration;
  const written = await file.write(contents ?? "", { generation: expected, ...options });
  return { type: "committed", revision: written, deleted };
}
