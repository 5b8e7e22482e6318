/**
 * etcd's HashKV: a CRC-32C over the text `key` and then, in revision order, every revision and
 * key-value pair in the format of etcd's backend. After the same requests, this store and an etcd
 * have the same hash.
 */

import { crc32c, Writer } from "@quorate/kernel";
import { writeBinary } from "../wire/binary.ts";
import { writeRevision, writeStoredPair } from "./backend-pairs.ts";
import { type Failure, FAILURES } from "./errors.ts";
import { type Keyspace } from "./keyspace.ts";
import { isPut, type Place } from "./log.ts";
import { STEP_COST } from "./segment.ts";

export interface HashResult {
  readonly type: "hash";
  readonly revision: number;
  /** The last hashed revision. */
  readonly hashRevision: number;
  readonly compactRevision: number;
  readonly hash: number;
}

/**
 * Hashes history up to a revision, 0 for the current one. Reads all changes, which takes seconds
 * for gigabytes, in steps of bounded cost.
 */
export function* hashInSteps(
  keyspace: Keyspace,
  upTo: number,
): Generator<undefined, HashResult | Failure> {
  const { revision, compactRevision, log } = keyspace;
  if (upTo > 0 && upTo <= compactRevision) return FAILURES.compacted;
  if (upTo > revision) return FAILURES.futureRevision;
  const hashRevision = upTo > 0 ? upTo : revision;
  const writer = new Writer();
  writeBinary(writer, "key");
  let hash = crc32c(writer.view());
  const keep = anyLiving(keyspace, hashRevision);
  // History stays until the last step.
  keyspace.pins++;
  try {
    for (const segment of log.segments) {
      let cost = 0;
      for (let slot = 0; slot < segment.count; slot++) {
        const mod = segment.modAt(slot);
        if (mod > hashRevision) break;
        if (mod <= compactRevision) {
          if (segment.versionAt(slot) === 0) continue;
          // etcd omits changes that a compaction at the hashed revision would remove, unless it would
          // remove all.
          const at = keep ? hashRevision : compactRevision;
          if (!segment.isNewestAt(slot, at)) continue;
        }
        writer.length = 0;
        writeBackendPair(writer, keyspace, { segment, slot });
        hash = crc32c(writer.bytes, 0, writer.length, hash);
        cost += segment.readCostAt(slot);
        if (cost < STEP_COST) continue;
        cost = 0;
        yield;
      }
      yield;
    }
  } finally {
    keyspace.pins--;
  }
  return { type: "hash", revision, hashRevision, compactRevision, hash };
}

function anyLiving(keyspace: Keyspace, revision: number): boolean {
  if (revision === keyspace.currentRevision) return keyspace.tree.live > 0;
  let any = false;
  keyspace.tree.scan("", undefined, (newest) => {
    const place = keyspace.log.newestAt(newest, revision);
    any = place !== undefined && isPut(place);
    return !any;
  });
  return any;
}

function writeBackendPair(writer: Writer, keyspace: Keyspace, place: Place): void {
  const kv = keyspace.keyValueAt(place);
  writeRevision(writer, kv.modRevision, place.segment.subAt(place.slot));
  if (kv.version === 0) writer.byte(0x74);
  writeStoredPair(writer, kv);
}
