/**
 * Reads the `member` directory as `etcdutl snapshot restore` leaves it: the database in `snap/db`, and a log that holds
 * only the founders of the new cluster. A directory in which etcd has run is not accepted, because its log may have
 * writes that the database lacks.
 */

import fs from "node:fs";
import path from "node:path";

import { ProtobufError } from "@quorate/grpc";

import { codecOf } from "../wire/codec.ts";
import { ConfChangeSchema, EntrySchema, LogRecordSchema, MetadataSchema } from "../wire/generated/stored_pb.ts";

export interface RestoredDirectory {
  readonly database: string;
  /** The cluster's id, which etcdutl has computed from the peer URLs and the token. */
  readonly clusterId: string;
  readonly founders: readonly Founder[];
  readonly self: Founder;
}

interface Founder {
  readonly id: string;
  readonly name: string;
  readonly peerUrl: string;
}

const record = codecOf(LogRecordSchema);
const metadata = codecOf(MetadataSchema);
const entry = codecOf(EntrySchema);
const change = codecOf(ConfChangeSchema);

/**
 * The sequence of record types in a freshly restored log: checksum, metadata, an empty snapshot, an entry for each
 * founder, Raft's state, and a snapshot.
 */
const RESTORED = /^4152+35$/;
const [METADATA, ENTRY] = [1, 2];
/** Number of bytes to read from the log file. In a freshly restored log, the rest is zeros. */
const LOG_BYTES = 1 << 16;

/**
 * Reads a freshly restored directory. Returns undefined if `member` is missing or has other content.
 * @param logDir - The member's `--wal-dir`. The log is there only if etcdutl was given that flag, too.
 */
export function readRestoredDirectory(member: string, logDir?: string): RestoredDirectory | undefined {
  const [database, usual] = [path.join(member, "snap", "db"), path.join(member, "wal")];
  const wal = fs.existsSync(usual) ? usual : (logDir ?? usual);
  if (!fs.existsSync(database) || !fs.existsSync(wal)) return undefined;
  const [log, ...further] = fs.readdirSync(wal).filter((name) => name.endsWith(".wal"));
  if (log === undefined || further.length > 0) return undefined;
  try {
    const records = recordsIn(path.join(wal, log));
    if (!RESTORED.test(records.map(({ type }) => type).join(""))) return undefined;
    const { nodeId, clusterId } = metadata.decode(records.find(({ type }) => type === METADATA)!.data);
    const founders = records.filter(({ type }) => type === ENTRY).map(({ data }) => founderIn(data));
    const self = founders.find(({ id }) => id === nodeId);
    return self && { database, clusterId, founders, self };
  } catch (error) {
    if (error instanceof ProtobufError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/**
 * Reads the records of an etcd log file. Each record is preceded by its length in eight bytes, and padded to a multiple
 * of eight.
 */
function recordsIn(file: string): readonly { readonly type: number; readonly data: Uint8Array }[] {
  const log = Buffer.alloc(LOG_BYTES);
  const descriptor = fs.openSync(file, "r");
  try {
    fs.readSync(descriptor, log);
  } finally {
    fs.closeSync(descriptor);
  }
  const records = [];
  for (let at = 0; at < log.length;) {
    const length = log.readUInt32LE(at);
    if (length === 0) return records;
    records.push(record.decode(log.subarray(at + 8, at + 8 + length)));
    at += 8 + 8 * Math.ceil(length / 8);
  }
  return [];
}

function founderIn(data: Uint8Array): Founder {
  const { nodeId: id, context } = change.decode(entry.decode(data).data);
  // The cast describes the JSON in which etcd stores a member.
  const member = JSON.parse(Buffer.from(context).toString()) as { name: string; peerURLs: [string] };
  return { id, name: member.name, peerUrl: member.peerURLs[0] };
}
