/**
 * Support for repairing a damaged value of the store from another member. It gives each value a name that all members
 * understand, and finds the values that a command will read. A value is named after the change that wrote it, which
 * every member keeps until the history is compacted.
 */

import type { ValueName, ValueRef } from "@quorate/consensus";

import { type Binary } from "../wire/binary.ts";
import { COMPARE_TARGET, type PutRequest, SORT_TARGET, type TxnRequest } from "../wire/kv.ts";
import { readDeleteRange, readPut, readTxn } from "../wire/kv-codecs.ts";
import { TAG } from "./commands.ts";
import { isReadable } from "./compaction.ts";
import type { Keyspace } from "./keyspace.ts";
import type { LogPosition } from "./log.ts";
import { type KeyRange, View } from "./view.ts";

/**
 * Before a command is applied, the values in each of its ranges are read from disk to check them for damage. The check
 * cannot pause, so it stops after this many keys and bytes. That is as much as a plain range read copies into its
 * result.
 *
 * A command that compares, sorts or filters a larger range can still meet new damage when it is half applied. The
 * member then needs a snapshot.
 */
const CHECKED_KEYS = 2048;
const CHECKED_BYTES = 512 << 10;

/** Names the values with these references, except those in compacted history. It searches all changes once. */
export function nameValues(
  { log, compactRevision }: Keyspace,
  refs: ReadonlySet<ValueRef>,
): ReadonlyMap<ValueRef, ValueName> {
  const names = new Map<ValueRef, ValueName>();
  for (const segment of log.segments) {
    for (let slot = 0; segment.storedBytes > 0 && slot < segment.count; slot++) {
      const ref = segment.refAt(slot);
      if (!refs.has(ref) || !isReadable(segment, slot, compactRevision)) continue;
      const label = `the value of key ${quoted(segment.keyAt(slot))} at revision ${segment.modAt(slot)}`;
      names.set(ref, { id: idOf({ segment, slot }), label });
      if (names.size === refs.size) return names;
    }
  }
  return names;
}

/**
 * Returns the value that another member has asked for by name, or undefined if this member does not have that change.
 * @throws ValueLost if this member's copy is damaged too.
 */
export function copyValue(keyspace: Keyspace, id: string): Uint8Array | undefined {
  const revision = Number.parseInt(id, 10);
  for (const position of keyspace.log.from(revision)) {
    if (position.segment.modAt(position.slot) !== revision) break;
    if (idOf(position) === id) return keyspace.valueAt(position);
  }
  return undefined;
}

/**
 * Reads the values that a command may need, to find damage before the command is applied.
 * @throws ValueLost if one of the values is damaged, or MalformedInput if the command cannot be decoded.
 */
export function readNeededValues(keyspace: Keyspace, command: Uint8Array): void {
  const [tag, end] = [command[0], command.length];
  if (tag === TAG.put) readForPut(keyspace, readPut(command, 1, end));
  else if (tag === TAG.txn) readForTxn(keyspace, readTxn(command, 1, end));
  else if (tag === TAG.deleteRange) {
    const request = readDeleteRange(command, 1, end);
    if (request.prevKv) readRange(keyspace, request);
  }
}

function readForPut(keyspace: Keyspace, { key, prevKv, ignoreValue }: PutRequest): void {
  if (prevKv || ignoreValue) readRange(keyspace, { key, rangeEnd: "" });
}

/**
 * Reads the values that either branch of a transaction needs. We cannot know the branch yet, because the state may
 * change before the transaction is applied.
 */
function readForTxn(keyspace: Keyspace, { compare, success, failure }: TxnRequest): void {
  for (const each of compare) if (each.target === COMPARE_TARGET.value) readRange(keyspace, each);
  for (const op of [...success, ...failure]) {
    if (op.type === "put") readForPut(keyspace, op.put);
    else if (op.type === "txn") readForTxn(keyspace, op.txn);
    else if (op.type === "deleteRange" && op.deleteRange.prevKv) readRange(keyspace, op.deleteRange);
    else if (op.type === "range") {
      const { countOnly, keysOnly, sortTarget, revision } = op.range;
      const needsValues = !countOnly && (!keysOnly || sortTarget === SORT_TARGET.value);
      if (needsValues) readRange(keyspace, op.range, revision);
    }
  }
}

/**
 * Checks a range for damage by reading its first values. Later values are read only if they are already known to be
 * lost.
 *
 * A lost value may be missing on all members. If a command found that out only when it was half applied, all members
 * would discard their states at once.
 * @param revision - The revision at which to read, or 0 for the current one.
 */
function readRange(keyspace: Keyspace, range: KeyRange, revision: number = 0): void {
  const isPast = revision > 0 && revision < keyspace.revision;
  if (isPast && revision < keyspace.compactRevision) return;
  const lost = keyspace.values.lost.all;
  let [keys, bytes] = [0, 0];
  for (const position of new View(keyspace, isPast ? revision : keyspace.revision).walk(range)) {
    if (position === undefined) continue;
    if (keys++ < CHECKED_KEYS && bytes < CHECKED_BYTES) bytes += keyspace.valueAt(position).length;
    else if (lost.size === 0) return;
    else if (lost.has(position.segment.refAt(position.slot))) keyspace.valueAt(position);
  }
}

/**
 * Builds the name by which members ask each other for a value: the revision, position and hash of the change that wrote
 * it. The hash covers the key and the value, so a member whose state has diverged cannot supply a wrong value.
 */
function idOf({ segment, slot }: LogPosition): string {
  return `${segment.modAt(slot)} ${segment.subAt(slot)} ${segment.hashAt(slot) >>> 0}`;
}

function quoted(key: Binary): string {
  return JSON.stringify(Buffer.from(key, "latin1").toString());
}
