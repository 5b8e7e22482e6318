/**
 * The effects of an atomic transaction on the key space: it takes locks when it is prepared, and makes its changes when
 * it commits.
 */

import { endOf } from "../wire/binary.ts";
import { type Keyspace } from "./keyspace.ts";
import { type LogPosition } from "./log.ts";
import { type PreparedRead, type PreparedWork } from "./prepared.ts";

/**
 * Validates a transaction and locks its keys. Returns false, without any effect, in these cases:
 * - a key is locked, or has changed since it was read;
 * - a lease is missing;
 * - another commit request has already prepared the transaction.
 */
export function prepare(keyspace: Keyspace, work: PreparedWork): boolean {
  const { prepared } = keyspace;
  const known = prepared.get(work.tx);
  if (known !== undefined) return known.attempt === work.attempt;
  if (prepared.blocks(work) || work.reads.some((read) => hasChanged(keyspace, read))) return false;
  for (const { key, lease } of work.writes) {
    const hasLease = lease === "" || keyspace.leases.get(lease) !== undefined;
    if (key === "" || !hasLease) return false;
  }
  prepared.add(work);
  return true;
}

/**
 * Whether a key or range has changed since a transaction read it. If the read is older than the compacted revision, the
 * answer is always yes. A deletion since the read may already be gone from one replica's history but not from
 * another's, and all replicas must answer alike.
 */
function hasChanged(keyspace: Keyspace, { key, rangeEnd, revision }: PreparedRead): boolean {
  if (revision < keyspace.compactRevision) return true;
  const isLater = ({ segment, slot }: LogPosition): boolean => segment.modAt(slot) > revision;
  if (rangeEnd === "") {
    const newest = keyspace.newest(key);
    return newest !== undefined && isLater(newest);
  }
  let changed = false;
  keyspace.tree.scan(key, endOf(rangeEnd), (newest) => {
    changed = isLater(newest);
    return !changed;
  });
  return changed;
}

/**
 * Commits or aborts a transaction, if it is prepared. Its writes share one revision.
 * @param committed - The attempt that has committed, or "" for an abort. Writes that another attempt has prepared are
 *   dropped.
 */
export function endPrepared(keyspace: Keyspace, tx: string, committed: string): void {
  const work = keyspace.prepared.get(tx);
  if (work === undefined) return;
  keyspace.prepared.remove(work);
  if (work.attempt !== committed) return;
  for (const { key, value, lease } of work.writes) {
    if (value !== undefined) keyspace.put(key, value, lease);
    else if (keyspace.living(key) !== undefined) keyspace.delete(key);
  }
  keyspace.commit();
}
