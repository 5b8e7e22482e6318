/**
 * The commands in the replicated log. Most are a tag byte followed by the client's request in its protobuf encoding.
 * The gateway fills in the values that the server chooses, such as a lease's id, before it proposes the command. The
 * other commands have their own encodings, which this file defines.
 */

import { type Codec, decodes, list, MalformedInput, Reader, struct, text, uint, Writer } from "@quorate/kernel";

import { type AlarmChange, alarmChangeCodec } from "./alarms.ts";
import type { Caller } from "./auth/access.ts";
import { type AuthChange, authChangeCodec } from "./auth/auth-changes.ts";

/**
 * The first byte of each kind of command. The tags are stored on disk, so add new ones and never renumber them. The
 * tags 9 and 10 are reserved: earlier builds prepared and settled distributed transactions with them. A member that
 * finds such a command in its log halts, as for any command that {@link versionOf} does not know.
 */
export const TAG = {
  put: 1,
  deleteRange: 2,
  txn: 3,
  compact: 4,
  leaseGrant: 5,
  leaseRevoke: 6,
  leaseExpire: 7,
  leaseKeepAlive: 8,
  auth: 11,
  as: 12,
  alarm: 13,
  autoCompact: 14,
  fence: 15,
} as const;

const DATA_TAGS: ReadonlySet<number | undefined> = new Set([
  TAG.put,
  TAG.deleteRange,
  TAG.txn,
  TAG.compact,
  TAG.leaseGrant,
  TAG.leaseRevoke,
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

/** The command with which the leader expires the leases whose TTL has passed on its clock. */
export interface LeaseExpiry {
  /**
   * The leases to expire, each with its number of renewals as the leader knew it. A lease whose number has grown since
   * was renewed in time, and is kept.
   */
  readonly leases: readonly { readonly id: string; readonly renewals: number }[];
}

export const leaseExpiry: Codec<LeaseExpiry> = struct<LeaseExpiry>({
  leases: list(struct({ id: text, renewals: uint })),
});

/**
 * Encodes the user on whose behalf a command runs. In the log it comes after the tag `as`, and before the command
 * itself.
 */
export const callerCodec: Codec<Caller> = struct<Caller>({ user: text, authRevision: uint });

/**
 * The codecs of the commands that have their own encodings. The other commands carry a client's protobuf request, which
 * {@link versionOf} does not validate.
 */
const CODECS = new Map<number | undefined, Pick<Codec<unknown>, "read">>([
  [TAG.leaseExpire, leaseExpiry],
  [TAG.leaseKeepAlive, text],
  [TAG.auth, authChangeCodec],
  [TAG.alarm, alarmChangeCodec],
  [TAG.autoCompact, uint],
  [TAG.fence, uint],
]);

/** Returns the cluster version that a command needs, or `undefined` if this build does not know the command. */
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

export function authCommand(change: AuthChange): Uint8Array {
  return command(TAG.auth, authChangeCodec, change);
}

export function alarmCommand(change: AlarmChange): Uint8Array {
  return command(TAG.alarm, alarmChangeCodec, change);
}

/** Builds the command for an automatic compaction, which needs no user. */
export function autoCompactCommand(revision: number): Uint8Array {
  return command(TAG.autoCompact, uint, revision);
}

/** Builds the first command of a cluster that continues from older data. */
export function fenceCommand(floor: number): Uint8Array {
  return command(TAG.fence, uint, floor);
}

/** Builds the command that revokes expired leases, each in its own revision. */
export function expireCommand(leases: LeaseExpiry["leases"]): Uint8Array {
  return command(TAG.leaseExpire, leaseExpiry, { leases });
}

/** Renews a lease. */
export function keepAliveCommand(id: string): Uint8Array {
  return command(TAG.leaseKeepAlive, text, id);
}

/** The writer that is reused to encode all commands. */
let writer = new Writer();
/** If the writer's buffer has grown beyond this size, it is released. */
const KEPT_BYTES = 1 << 20;

function command<T>(tag: number, codec: Codec<T>, value: T): Uint8Array {
  writer.length = 0;
  codec.write(writer, value);
  const encoded = tagged(tag, writer.view());
  if (writer.bytes.length > KEPT_BYTES) writer = new Writer();
  return encoded;
}

function tagged(tag: number, body: Uint8Array): Uint8Array {
  // Allocate from Node's buffer pool, which is ten times as fast as a separate allocation. A pooled buffer keeps a
  // whole block of memory alive. That is harmless here, because the command is soon copied into a batch and dropped.
  const bytes = Buffer.allocUnsafe(body.length + 1);
  bytes[0] = tag;
  bytes.set(body, 1);
  return bytes;
}
