/** What a cell stores. Records are replaced and never changed, since snapshots share them. */

import { bool, bytes, type Codec, list, oneOf, struct, text, uint } from "@quorate/kernel";

import { type CellResult, resultCodec } from "./results.ts";

export const RIGHTS = ["read", "write", "change"] as const;
/** What a handle is used for: reading; writing and locking; changing access. */
export type Right = (typeof RIGHTS)[number];

/** For each right the name of the file in `/acl` that lists its principals; "" for everyone. */
export type Acl = { readonly [right in Right]: string };

export const aclCodec: Codec<Acl> = struct<Acl>({ read: text, write: text, change: text });

/** A file or directory. The numbers of its four generations only grow, and are not used again after it is deleted. */
export interface FileNode {
  readonly path: string;
  readonly isDirectory: boolean;
  /** Deleted once no handle is open. */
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
  /** The holder of the lock was lost: the lock stays free for this time. 0 without a delay. */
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

/** The last field of a command or row. It has no bytes if it is undefined. */
export const retriesCodec: Codec<number | undefined> = {
  write: (writer, value) => {
    if (value !== undefined) uint.write(writer, value);
  },
  read: (reader) => (reader.left === 0 ? undefined : uint.read(reader)),
};

export interface SessionRecord {
  /** Random, so that only its client can use it. */
  readonly session: string;
  /** Names the session for others. */
  readonly number: number;
  /** The highest `retries` of its `open` commands. */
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
  /** The file that was opened; 0 once it is deleted, even if there is another one of the same name. */
  readonly instance: number;
  readonly rights: readonly Right[];
  readonly interests: readonly Interest[];
  /** How long the lock stays free if the session is lost while it holds it. */
  readonly lockDelayMs: number;
  readonly lock: (typeof LOCK_STATES)[number];
  readonly mode: LockMode;
  /** When the handle began to wait for the lock. */
  readonly since: number;
  /** Changes through this handle fail once this sequencer is no longer valid; "" without one. */
  readonly sequencer: string;
  /** The number of the last change through this handle, and its result, for a client that repeats it. */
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
