/**
 * The directory `member` as `etcdutl snapshot restore` leaves it: the database in `snap/db`, and a log with nothing but the
 * founders of the new cluster. Once etcd has run there, the log may have writes that the database lacks.
 */

import fs from "node:fs";
import path from "node:path";

import { bytes, id64, message, ProtobufError, uint32 } from "@quorate/grpc";

export interface RestoredDirectory {
  readonly database: string;
  /** Follows from the peer URLs and the token. */
  readonly clusterId: string;
  readonly founders: readonly Founder[];
  readonly self: Founder;
}

interface Founder {
  readonly id: string;
  readonly name: string;
  readonly peerUrl: string;
}

const record = message("walpb.Record", { type: uint32(1), data: bytes(3) });
const metadata = message("etcdserverpb.Metadata", { nodeId: id64(1), clusterId: id64(2) });
const entry = message("raftpb.Entry", { data: bytes(4) });
const change = message("raftpb.ConfChange", { nodeId: id64(3), context: bytes(4) });

/** The types of the records: checksum, metadata, an empty snapshot, an entry for each founder, Raft's state, a snapshot. */
const RESTORED = /^4152+35$/;
const [METADATA, ENTRY] = [1, 2];
/** The rest of the file is zeros. */
const LOG_BYTES = 1 << 16;

/** Undefined if `member` has other content, or none. */
export function readRestoredDirectory(member: string): RestoredDirectory | undefined {
  const [database, wal] = [path.join(member, "snap", "db"), path.join(member, "wal")];
  if (!fs.existsSync(database) || !fs.existsSync(wal)) return undefined;
  const [log, ...further] = fs.readdirSync(wal).filter((name) => name.endsWith(".wal"));
  if (log === undefined || further.length > 0) return undefined;
  try {
    const records = recordsIn(path.join(wal, log));
    if (!RESTORED.test(records.map(({ type }) => type).join(""))) return undefined;
    const { nodeId, clusterId } = metadata.decode(
      records.find(({ type }) => type === METADATA)!.data,
    );
    const founders = records
      .filter(({ type }) => type === ENTRY)
      .map(({ data }) => founderIn(data));
    const self = founders.find(({ id }) => id === nodeId);
    return self && { database, clusterId, founders, self };
  } catch (error) {
    if (error instanceof ProtobufError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** Each record follows its length in eight bytes, and is padded to a multiple of eight. */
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
  // The member as etcd stores it.
  const member = JSON.parse(Buffer.from(context).toString()) as {
    name: string;
    peerURLs: [string];
  };
  return { id, name: member.name, peerUrl: member.peerURLs[0] };
}
