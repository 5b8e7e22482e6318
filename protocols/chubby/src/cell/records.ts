/** What a cell stores. Records are replaced and never changed, since snapshots share them. */

import { bool, bytes, type Codec, list, oneOf, struct, text, uint } from "@quorate/kernel";

import { type CellResult, resultCodec } from "./results.ts";

export const RIGHTS = ["read", "write", "change"] as const;
/** A right that a handle is opened with: `read`, `write` (which includes locking), or `change` (changing the ACL). */
export type Right = (typeof RIGHTS)[number];

/** For each right, the name of the file in `/acl` that lists who has it. "" grants the right to everyone. */
export type Acl = { readonly [right in Right]: string };

export const aclCodec: Codec<Acl> = struct<Acl>({ read: text, write: text, change: text });

/**
 * A file or directory, which the paper calls a node. Its instance number and its three generation numbers only grow,
 * and are not reused after it is deleted.
 */
export interface FileNode {
  readonly path: string;
  readonly isDirectory: boolean;
  /** Whether the file is deleted as soon as no handle has it open. */
  readonly isEphemeral: boolean;
  /** Distinguishes this file from earlier files of the same name. */
  readonly instance: number;
  readonly contentGeneration: number;
  /** Changes when the lock passes from free to held. */
  readonly lockGeneration: number;
  readonly aclGeneration: number;
  readonly contents: Uint8Array;
  /** CRC-32C of the contents. */
  readonly checksum: number;
  readonly acl: Acl;
  /**
   * The running lock-delay: how long the lock stays unavailable after its holder was lost. 0 if no delay is running.
   */
  readonly lockDelayMs: number;
}

export const nodeCodec: Codec<FileNode> = struct<FileNode>({
  path: text,
  isDirectory: bool,
  isEphemeral: bool,
  instance: uint,
  contentGeneration: uint,
  lockGeneration: uint,
  aclGeneration: uint,
  contents: bytes,
  checksum: uint,
  acl: aclCodec,
  lockDelayMs: uint,
});

/**
 * Encodes an optional retry counter. It must be the last field of a command or snapshot row, because it takes no bytes
 * when it is undefined.
 */
export const retriesCodec: Codec<number | undefined> = {
  write: (writer, value) => {
    if (value !== undefined) uint.write(writer, value);
  },
  read: (reader) => (reader.left === 0 ? undefined : uint.read(reader)),
};

export interface SessionRecord {
  /** The session's id. It is random, so that only its own client can use it. */
  readonly session: string;
  /** A public number by which other clients see the session. */
  readonly number: number;
  /**
   * The highest retry counter in any of the session's `open` commands. An `open` with a lower counter is a delayed
   * duplicate, and is refused.
   */
  readonly retries?: number | undefined;
}

export const sessionCodec: Codec<SessionRecord> = struct<SessionRecord>({
  session: text,
  number: uint,
  retries: retriesCodec,
});

export const LOCK_MODES = ["shared", "exclusive"] as const;
export type LockMode = (typeof LOCK_MODES)[number];

export const INTERESTS = ["contents", "children", "locks", "conflicts"] as const;
/** Events to which a handle can subscribe: see {@link CellEvent}. */
export type Interest = (typeof INTERESTS)[number];

const LOCK_STATES = ["none", "waiting", "held"] as const;

/** An open file of a session. */
export interface Handle {
  readonly session: string;
  /** Chosen by the client, unique in its session. */
  readonly number: number;
  readonly path: string;
  /**
   * The instance number of the file that was opened. It becomes 0 when that file is deleted, even if another file takes
   * its name.
   */
  readonly instance: number;
  readonly rights: readonly Right[];
  readonly interests: readonly Interest[];
  /** The lock-delay that applies if the session is lost while this handle holds the lock. */
  readonly lockDelayMs: number;
  readonly lock: (typeof LOCK_STATES)[number];
  readonly mode: LockMode;
  /** The cell's revision at which the handle began to wait for the lock. */
  readonly since: number;
  /** Changes through this handle fail once this sequencer is no longer valid; "" without one. */
  readonly sequencer: string;
  /**
   * The sequence number of the last change through this handle. `result` is that change's result, kept in case the
   * client retries.
   */
  readonly sequence: number;
  readonly result: CellResult;
}

export const handleCodec: Codec<Handle> = struct<Handle>({
  session: text,
  number: uint,
  path: text,
  instance: uint,
  rights: list(oneOf(RIGHTS)),
  interests: list(oneOf(INTERESTS)),
  lockDelayMs: uint,
  lock: oneOf(LOCK_STATES),
  mode: oneOf(LOCK_MODES),
  since: uint,
  sequencer: text,
  sequence: uint,
  result: resultCodec,
});
