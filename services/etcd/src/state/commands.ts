/**
 * Commands in the replicated log: a tag, then the client's request in its protobuf encoding. The
 * gateway fills in the server's values, such as the id of a lease, before it proposes the command.
 * Commands of members have their own encodings.
 */

import {
  type Codec,
  decodes,
  list,
  MalformedInput,
  Reader,
  struct,
  text,
  uint,
  Writer,
} from "@quorate/kernel";

import { type AlarmChange, alarmChangeCodec } from "./alarms.ts";
import type { Caller } from "./auth/access.ts";
import { type AuthChange, authChangeCodec } from "./auth/auth-changes.ts";
import { preparedCodec, type PreparedWork } from "./prepared.ts";

/** First bytes of commands. Stored on disks: append, never renumber. */
export const TAG = {
  put: 1,
  deleteRange: 2,
  txn: 3,
  compact: 4,
  leaseGrant: 5,
  leaseRevoke: 6,
  leaseExpire: 7,
  leaseKeepAlive: 8,
  prepare: 9,
  settle: 10,
  auth: 11,
  as: 12,
  alarm: 13,
  autoCompact: 14,
} as const;

const DATA_TAGS: ReadonlySet<number | undefined> = new Set([
  TAG.put,
  TAG.deleteRange,
  TAG.txn,
  TAG.compact,
  TAG.leaseGrant,
  TAG.leaseRevoke,
  TAG.prepare,
]);

/** Whether a command of a client reads or writes keys or leases. */
export function isAboutData(command: Uint8Array): boolean {
  return DATA_TAGS.has(command[0]);
}

/** Commands that carry a client's request. */
export type RequestKind = "put" | "deleteRange" | "txn" | "compact" | "leaseGrant" | "leaseRevoke";

/** A command with a client's request. */
export function requestCommand(kind: RequestKind, request: Uint8Array): Uint8Array {
  return tagged(TAG[kind], request);
}

/** Proposed by the leader for leases that have expired on its clock. */
export interface LeaseExpiry {
  /**
   * Leases with their number of renewals when they expired. A lease with later renewals is kept.
   */
  readonly leases: readonly { readonly id: string; readonly renewals: number }[];
}

export const leaseExpiry: Codec<LeaseExpiry> = struct<LeaseExpiry>({
  leases: list(struct({ id: text, renewals: uint })),
});

/** Prepares the part of an atomic transaction in this key space. */
export function prepareCommand(work: PreparedWork): Uint8Array {
  return command(TAG.prepare, preparedCodec, work);
}

/** Ends a prepared transaction. */
export interface Settlement {
  readonly tx: string;
  /** The attempt that has committed; "" if the transaction was aborted. */
  readonly committed: string;
}

export const settlement: Codec<Settlement> = struct<Settlement>({ tx: text, committed: text });

/** Follows the tag `as`, before the command that this user requests. */
export const callerCodec: Codec<Caller> = struct<Caller>({ user: text, authRevision: uint });

/** The encodings of the commands of members. The others carry a client's request, and are known whatever its bytes are. */
const CODECS = new Map<number | undefined, Pick<Codec<unknown>, "read">>([
  [TAG.leaseExpire, leaseExpiry],
  [TAG.leaseKeepAlive, text],
  [TAG.prepare, preparedCodec],
  [TAG.settle, settlement],
  [TAG.auth, authChangeCodec],
  [TAG.alarm, alarmChangeCodec],
  [TAG.autoCompact, uint],
]);

/** The cluster version that a command needs; `undefined` if it is unknown. */
export function versionOf(command: Uint8Array): number | undefined {
  const tag = command[0];
  const codec = CODECS.get(tag);
  if (codec !== undefined) return decodes(codec, command.subarray(1)) ? 1 : undefined;
  if (tag !== TAG.as) return DATA_TAGS.has(tag) ? 1 : undefined;
  const reader = new Reader(command.subarray(1));
  try {
    callerCodec.read(reader);
  } catch (error) {
    if (error instanceof MalformedInput) return undefined;
    throw error;
  }
  const request = reader.take(reader.left);
  return request[0] === TAG.as ? undefined : versionOf(request);
}

export function settleCommand(tx: string, committed: string): Uint8Array {
  return command(TAG.settle, settlement, { tx, committed });
}

export function authCommand(change: AuthChange): Uint8Array {
  return command(TAG.auth, authChangeCodec, change);
}

export function alarmCommand(change: AlarmChange): Uint8Array {
  return command(TAG.alarm, alarmChangeCodec, change);
}

/** A compaction that no client has requested. */
export function autoCompactCommand(revision: number): Uint8Array {
  return command(TAG.autoCompact, uint, revision);
}

/** Revokes expired leases, each in its own revision. */
export function expireCommand(leases: LeaseExpiry["leases"]): Uint8Array {
  return command(TAG.leaseExpire, leaseExpiry, { leases });
}

/** Renews a lease. */
export function keepAliveCommand(id: string): Uint8Array {
  return command(TAG.leaseKeepAlive, text, id);
}

/** Reused for all commands. */
let writer = new Writer();
/** A larger buffer is released. */
const KEPT_BYTES = 1 << 20;

function command<T>(tag: number, codec: Codec<T>, value: T): Uint8Array {
  writer.length = 0;
  codec.write(writer, value);
  const encoded = tagged(tag, writer.view());
  if (writer.bytes.length > KEPT_BYTES) writer = new Writer();
  return encoded;
}

function tagged(tag: number, body: Uint8Array): Uint8Array {
  // Commands are soon copied into a batch, so they can share blocks of memory, which is ten times as fast as a buffer each.
  const bytes = Buffer.allocUnsafe(body.length + 1);
  bytes[0] = tag;
  bytes.set(body, 1);
  return bytes;
}
