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
import { isPut, type LogPosition } from "./log.ts";
import type { Segment } from "./segment.ts";
import { isPause, type Pause, walk } from "./walk.ts";

export interface HashResult {
  readonly type: "hash";
  readonly revision: number;
  /** The last hashed revision. */
  readonly hashRevision: number;
  readonly compactRevision: number;
  readonly hash: number;
}

/**
 * Hashes the history up to a revision, where 0 means the current one. This reads all changes and takes seconds for
 * gigabytes, so it runs in short steps.
 */
export function* hashInSteps(keyspace: Keyspace, upTo: number): Generator<Pause, HashResult | Failure> {
  const { revision, compactRevision } = keyspace;
  if (upTo > 0 && upTo < compactRevision) return FAILURES.compacted;
  if (upTo > revision) return FAILURES.futureRevision;
  const hashRevision = upTo > 0 ? upTo : revision;
  const writer = new Writer();
  writeBinary(writer, "key");
  let hash = crc32c(writer.view());
  // Match etcd: of the versions that the last compaction kept, it hashes only those that are still current at the
  // hashed revision. If no key exists at that revision, it hashes all of them.
  const keptAt = anyLiving(keyspace, hashRevision) ? hashRevision : compactRevision;
  const isHashed = (segment: Segment, slot: number): boolean =>
    segment.modAt(slot) > compactRevision || (segment.versionAt(slot) !== 0 && segment.isNewestAt(slot, keptAt));
  const hold = keyspace.hold();
  try {
    for (const step of walk(keyspace, hashRevision, isHashed)) {
      if (isPause(step)) {
        yield step;
        continue;
      }
      writer.length = 0;
      writeBackendPair(writer, keyspace, step);
      hash = crc32c(writer.bytes, 0, writer.length, hash);
    }
  } finally {
    hold.end();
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

function writeBackendPair(writer: Writer, keyspace: Keyspace, place: LogPosition): void {
  const kv = keyspace.keyValueAt(place);
  writeRevision(writer, kv.modRevision, place.segment.subAt(place.slot));
  if (kv.version === 0) writer.byte(0x74);
  writeStoredPair(writer, kv);
}
