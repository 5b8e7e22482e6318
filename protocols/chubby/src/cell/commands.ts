/** The commands of a cell. Their numeric tags are stored on disk: add new ones, but never renumber them. */

import { bool, bytes, type Codec, list, oneOf, option, struct, text, uint, union } from "@quorate/kernel";

import {
  type Acl,
  aclCodec,
  type Interest,
  INTERESTS,
  LOCK_MODES,
  type LockMode,
  retriesCodec,
  type Right,
  RIGHTS,
} from "./records.ts";

export const CREATIONS = ["never", "may", "must"] as const;

/** The fields of every change made through an open handle. The sequence number makes a retried request harmless. */
interface OnHandle {
  readonly session: string;
  readonly handle: number;
  /** Numbers the handle's changes. A new change must have a higher number than the last one. */
  readonly sequence: number;
}

export type HandleOp = OnHandle &
  (
    | {
        readonly type: "set";
        readonly contents: Uint8Array;
        /** If given, the write succeeds only if the file still has this content generation. */
        readonly generation: number | undefined;
      }
    | {
        readonly type: "setAcl";
        readonly acl: Acl;
        /** If given, the change succeeds only if the file still has this ACL generation. */
        readonly generation: number | undefined;
      }
    | { readonly type: "delete" }
    | {
        readonly type: "acquire";
        readonly mode: LockMode;
        /** Whether to wait for the lock. */
        readonly isPatient: boolean;
      }
    /** Gives up the lock, or stops waiting for it. */
    | { readonly type: "release" }
    /** From now on, changes through the handle fail once the sequencer is no longer valid. */
    | { readonly type: "setSequencer"; readonly sequencer: string }
  );

export interface OpenOp {
  readonly type: "open";
  readonly session: string;
  readonly handle: number;
  readonly path: string;
  readonly rights: readonly Right[];
  readonly interests: readonly Interest[];
  readonly lockDelayMs: number;
  readonly create: (typeof CREATIONS)[number];
  /** Whether a newly created node is a directory. Missing directories above it are created in either case. */
  readonly isDirectory: boolean;
  readonly isEphemeral: boolean;
  readonly contents: Uint8Array;
  /** The ACL of a new file. If undefined, the file inherits its directory's ACL. */
  readonly acl: Acl | undefined;
  /** The client's authenticated names, which are checked against ACLs. */
  readonly principals: readonly string[];
  /**
   * How many times the client has retried an `open` in this session, or undefined if it never has. The cell refuses an
   * `open` with a lower count than it has already seen. So a delayed duplicate cannot reopen a handle that the client
   * has closed since.
   */
  readonly retries?: number | undefined;
}

export type CellOp =
  /** Makes a node the master, in a new epoch. */
  | { readonly type: "lead" }
  /** Follows a restore or a recovery. Raises the generations and the epoch, and ends all sessions (replica-S35). */
  | { readonly type: "fence"; readonly floor: number }
  | { readonly type: "begin"; readonly session: string }
  /** Ends sessions. `isAbnormal` means that their clients were lost, so lock-delays apply to their locks. */
  | { readonly type: "end"; readonly sessions: readonly string[]; readonly isAbnormal: boolean }
  | OpenOp
  | { readonly type: "close"; readonly session: string; readonly handle: number }
  | HandleOp
  /** The lock-delay of a file has passed. */
  | { readonly type: "elapse"; readonly path: string; readonly generation: number }
  /** An administrator takes the lock from its holders. */
  | { readonly type: "break"; readonly path: string };

export interface Command {
  /** The epoch of the master that sends the command. The cell ignores commands of earlier masters. */
  readonly epoch: number;
  readonly op: CellOp;
}

const onHandle = { session: text, handle: uint, sequence: uint };

export const commandCodec: Codec<Command> = struct<Command>({
  epoch: uint,
  op: union<CellOp>({
    lead: [1, {}],
    begin: [2, { session: text }],
    end: [3, { sessions: list(text), isAbnormal: bool }],
    open: [
      4,
      {
        session: text,
        handle: uint,
        path: text,
        rights: list(oneOf(RIGHTS)),
        interests: list(oneOf(INTERESTS)),
        lockDelayMs: uint,
        create: oneOf(CREATIONS),
        isDirectory: bool,
        isEphemeral: bool,
        contents: bytes,
        acl: option(aclCodec),
        principals: list(text),
        retries: retriesCodec,
      },
    ],
    close: [5, { session: text, handle: uint }],
    set: [6, { ...onHandle, contents: bytes, generation: option(uint) }],
    setAcl: [7, { ...onHandle, acl: aclCodec, generation: option(uint) }],
    delete: [8, onHandle],
    acquire: [9, { ...onHandle, mode: oneOf(LOCK_MODES), isPatient: bool }],
    release: [10, onHandle],
    setSequencer: [11, { ...onHandle, sequencer: text }],
    elapse: [12, { path: text, generation: uint }],
    break: [13, { path: text }],
    fence: [14, { floor: uint }],
  }),
});
