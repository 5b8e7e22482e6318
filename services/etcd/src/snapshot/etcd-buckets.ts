/**
 * Converts between a store and the buckets of etcd's database. A store can be written as a snapshot that etcd restores,
 * and read from a snapshot that etcd has made. The copy has the same keys, history, leases and HashKV as the original.
 *
 * Members and log positions are not converted, because etcd replaces them when it restores a snapshot.
 */

import type { Hold, ValueDisk } from "@quorate/consensus";
import { ProtobufError } from "@quorate/grpc";
import { demand, MalformedInput, Writer } from "@quorate/kernel";

import { writeRevision, writeStoredPair } from "../state/backend-pairs.ts";
import { isReadable } from "../state/compaction.ts";
import { Keyspace } from "../state/keyspace.ts";
import type { Lease } from "../state/leases.ts";
import type { Segment } from "../state/segment.ts";
import { isPause, type Pause, walk } from "../state/walk.ts";
import { binaryOf } from "../wire/binary.ts";
import { codecOf } from "../wire/codec.ts";
import { LeaseSchema } from "../wire/generated/stored_pb.ts";
import { keyValueMessage } from "../wire/methods.ts";
import { authBuckets, readAuth } from "./auth-buckets.ts";
import { BoltReader, type BoltSource } from "./bolt-reader.ts";
import { BoltWriter, type BucketRows, type Row } from "./bolt-writer.ts";

/** Length of a row's key in the `key` bucket: the revision, `_`, and the change's number within that revision. */
const REVISION_BYTES = 17;
const TOMBSTONE = "t".charCodeAt(0);

const leaseMessage = codecOf(LeaseSchema);

/** Buckets that etcd creates, and that are empty here. */
const UNUSED = ["alarm", "cluster", "members", "members_removed"];

/**
 * Writes a store at its current revision as an etcd database. Until {@link close}, the store keeps all the history that
 * the database needs.
 */
export class DatabaseWriter extends BoltWriter {
  private readonly hold: Hold;

  constructor(keyspace: Keyspace) {
    const { revision, compactRevision } = keyspace;
    const leases = keyspace.leases.list();
    const auth = keyspace.auth.digest() === 0 ? undefined : keyspace.auth.state;
    const filled: readonly BucketRows[] = [
      { name: "key", rows: (isPlan) => keyRows(keyspace, revision, compactRevision, isPlan) },
      { name: "lease", rows: () => leaseRows(leases) },
      { name: "meta", rows: () => metaRows(compactRevision) },
      ...authBuckets(auth),
    ];
    const unused = UNUSED.map((name) => ({ name, rows: () => [] }));
    super([...filled, ...unused].toSorted((a, b) => (a.name < b.name ? -1 : 1)));
    this.hold = keyspace.hold();
  }

  close(): void {
    this.hold.end();
  }
}

function* keyRows(
  keyspace: Keyspace,
  revision: number,
  compactRevision: number,
  isPlan: boolean,
): Generator<Row | Pause, void> {
  const writer = new Writer();
  let lastRevision = 0;
  // Deletions at the compacted revision are included, because a watch may start there. etcd has kept them since 3.5.16.
  const isWanted = (segment: Segment, slot: number): boolean => isReadable(segment, slot, compactRevision);
  // The planning pass needs only the lengths of the values, so it uses zeros instead of reading them.
  let zeros = new Uint8Array(0);
  for (const step of walk(keyspace, revision, isWanted, !isPlan)) {
    if (isPause(step)) {
      yield step;
      continue;
    }
    const { segment, slot } = step;
    lastRevision = segment.modAt(slot);
    writer.length = 0;
    writeRevision(writer, lastRevision, segment.subAt(slot));
    if (segment.versionAt(slot) === 0) writer.byte(TOMBSTONE);
    const keyLength = writer.length;
    const kv = keyspace.keyValueAt(step, isPlan);
    const valueLength = segment.valueLengthAt(slot);
    if (isPlan && valueLength > zeros.length) zeros = new Uint8Array(valueLength);
    writeStoredPair(writer, isPlan ? { ...kv, value: zeros.subarray(0, valueLength) } : kv);
    const { bytes, length } = writer;
    yield { key: bytes.subarray(0, keyLength), value: bytes.subarray(keyLength, length) };
  }
  if (lastRevision < compactRevision) yield revisionRow(compactRevision);
}

/**
 * Builds a placeholder row for a revision whose changes were all compacted away. etcdutl takes a snapshot's revision
 * from its last row, and would otherwise get an older one. etcdutl's own `--bump-revision` adds the same kind of row.
 *
 * The row deletes the empty key, which no watch covers. etcd's HashKV ignores the row, although 3.4.23 does so only if
 * some key exists.
 */
function revisionRow(revision: number): Row {
  const key = new Writer();
  writeRevision(key, revision, 0);
  key.byte(TOMBSTONE);
  return { key: key.view(), value: new Uint8Array(0) };
}

function* leaseRows(leases: readonly Lease[]): Generator<Row, void> {
  const byKey = leases.map((lease) => ({ key: Buffer.from(lease.id.padStart(16, "0"), "hex"), lease }));
  for (const { key, lease } of byKey.toSorted((a, b) => Buffer.compare(a.key, b.key))) {
    const { id, ttl } = lease;
    yield { key, value: leaseMessage.toBytes({ id, ttl, remainingTtl: 0 }) };
  }
}

const FINISHED = "finishedCompactRev";
const SCHEDULED = "scheduledCompactRev";

function* metaRows(compactRevision: number): Generator<Row, void> {
  const index = Buffer.alloc(8);
  index.writeBigUInt64BE(1n);
  yield { key: Buffer.from("consistent_index"), value: index };
  if (compactRevision <= 0) return;
  const value = new Writer();
  writeRevision(value, compactRevision, 0);
  for (const name of [FINISHED, SCHEDULED]) yield { key: Buffer.from(name), value: value.view() };
}

/**
 * Reads etcd's database into a new keyspace.
 * @param secret - The key that signs users' tokens. It must be the same on all members, and unknown to others.
 * @param disk - Where large values are kept. Default: in memory.
 * @throws MalformedInput if the database is damaged.
 */
export function readDatabase(source: BoltSource, secret: string, disk?: ValueDisk): Keyspace {
  const keyspace = new Keyspace();
  keyspace.values.attach(disk);
  try {
    const database = new BoltReader(source);
    readBuckets(database, keyspace);
    const auth = readAuth(database, secret);
    if (auth !== undefined) keyspace.auth.restore(auth);
  } catch (error) {
    throw error instanceof ProtobufError ? new MalformedInput(error.message) : error;
  }
  return keyspace;
}

function readBuckets(database: BoltReader, keyspace: Keyspace): void {
  for (const { value } of database.rows("lease")) {
    const { id, ttl } = leaseMessage.decode(value);
    demand(id !== "" && keyspace.leases.get(id) === undefined, "two leases have the same id");
    keyspace.leases.grant(id, Math.max(1, ttl));
  }
  for (const { key, value } of database.rows("meta")) {
    if (![FINISHED, SCHEDULED].includes(Buffer.from(key).toString())) continue;
    // A compaction that etcd had scheduled but not finished also counts.
    const { revision } = revisionIn(value);
    if (revision > 0) keyspace.compactRevision = Math.max(keyspace.compactRevision, revision);
  }
  readKeys(database, keyspace);
  // The latest changes may have been compacted away, but the revision must not fall below the compacted one.
  keyspace.revision = Math.max(keyspace.revision, keyspace.compactRevision);
}

function readKeys(database: BoltReader, keyspace: Keyspace): void {
  let last = { revision: 0, sub: -1 };
  for (const row of database.rows("key")) {
    const at = revisionIn(row.key);
    const isLater = at.revision > last.revision || (at.revision === last.revision && at.sub > last.sub);
    demand(isLater, "the changes are out of order");
    last = at;
    // `etcdutl snapshot restore --bump-revision` and `revisionRow` add an empty row at a compacted revision.
    if (row.value.length === 0 && at.revision <= keyspace.compactRevision) continue;
    const isDeletion = row.key[REVISION_BYTES] === TOMBSTONE;
    const pair = keyValueMessage.decode(row.value);
    const { createRevision, version, lease } = pair;
    demand(isDeletion || version > 0, "an existing key has no version");
    // The value need not be copied out of the page, because the store copies it.
    const { revision, sub } = at;
    const key = binaryOf(pair.key);
    const value = isDeletion ? new Uint8Array(0) : pair.value;
    const [create, puts] = isDeletion ? [0, 0] : [createRevision, version];
    keyspace.append({ key, revision, sub, create, version: puts, lease, value });
  }
  keyspace.revision = Math.max(keyspace.revision, last.revision);
}

function revisionIn(key: Uint8Array): { readonly revision: number; readonly sub: number } {
  demand(key.length >= REVISION_BYTES, "a revision must have 17 bytes");
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  const [revision, sub] = [Number(view.getBigUint64(0)), Number(view.getBigUint64(9))];
  demand(revision <= Number.MAX_SAFE_INTEGER && sub <= 0xffff_ffff, "a revision is out of range");
  return { revision, sub };
}
