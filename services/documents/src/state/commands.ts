/** Commands of the document store and their results. Tags are on disks: append, never renumber. */

import {
  bool,
  bytes,
  type Codec,
  decode,
  decodes,
  list,
  oneOf,
  option,
  struct,
  text,
  uint,
  union,
} from "@quorate/kernel";

import type { Receipt } from "./changes.ts";
import type { Author } from "./revocations.ts";

interface AnonymousEdit {
  readonly name: string;
  /** Version of the editor's schema; 0 for clients that state none. */
  readonly schema: number;
  /** Whether it is the first edit of a connection: before that, a version of the document is kept. */
  readonly isFirst: boolean;
  /** In the Yjs v1 format. */
  readonly update: Uint8Array;
}

export interface Edit extends AnonymousEdit {
  readonly author?: Author | undefined;
  /** Whether it is the first content of the document. It has no effect if there has ever been one of that name. */
  readonly isLoad?: boolean | undefined;
}

/** Gives a document the content of a version. */
export interface Restore {
  readonly name: string;
  /** Time of the version. */
  readonly versionMs: number;
  /** Number of restores of the document when the update was computed. */
  readonly restores: number;
  /** The difference between the content of that moment and the version. In the Yjs v1 format. */
  readonly update: Uint8Array;
}

/** Some bytes of a long command. */
export interface Part {
  /** Random; the same in all parts of the command. */
  readonly id: number;
  /** From 0. */
  readonly index: number;
  readonly bytes: Uint8Array;
}

export type DocumentCommand =
  /** Merges an update. Creates the document if necessary. */
  | ({ readonly type: "edit" } & AnonymousEdit)
  /** Makes edits in this order, each with a result of its own. */
  | { readonly type: "edits"; readonly edits: readonly Edit[] }
  /** Refuses further edits of a user's present sessions. */
  | { readonly type: "revoke"; readonly user: string }
  /** The application has confirmed these changes. */
  | { readonly type: "delivered"; readonly receipts: readonly Receipt[] }
  /** Deletes the content for good, also from copies that connect later. */
  | { readonly type: "delete"; readonly name: string }
  /** Keeps the current state as a version with a label. */
  | { readonly type: "keep"; readonly name: string; readonly label: string }
  /** Keeps the current state as a version and merges the update, unless another restore or a deletion came first. */
  | ({ readonly type: "restore" } & Restore)
  /** The last part executes the command, and has its result. */
  | ({ readonly type: "part"; readonly isLast: boolean } & Part);

const edit = { name: text, schema: uint, isFirst: bool, update: bytes } as const;
const author = option(struct<Author>({ user: text, epoch: uint }));

/** The tags are stored in logs, so never renumber them. Tag 4 is retired: a member halts before such a command. */
const COMMANDS = {
  edit: [1, edit],
  delete: [2, { name: text }],
  keep: [3, { name: text, label: text }],
  restore: [5, { name: text, versionMs: uint, restores: uint, update: bytes }],
  part: [6, { id: uint, index: uint, isLast: bool, bytes }],
  edits: [7, { edits: list(struct<Edit>({ ...edit, author, isLoad: option(bool) })) }],
  revoke: [8, { user: text }],
  delivered: [9, { receipts: list(struct<Receipt>({ name: text, version: uint })) }],
} as const;

export const commandCodec: Codec<DocumentCommand> = union<DocumentCommand>(COMMANDS);

/** Whether this release knows a command. The first part of a long one begins with its tag. */
export function isKnown(command: Uint8Array): boolean {
  if (!decodes(commandCodec, command)) return false;
  const part = command[0] === COMMANDS.part[0] ? decode(commandCodec, command) : undefined;
  if (part?.type !== "part" || part.index > 0) return true;
  return Object.values(COMMANDS).some(([tag]) => tag === part.bytes[0]);
}

const REFUSALS = [
  /** The bytes are not an update, or contradict the document. */
  "malformed",
  /** The document was edited with a later schema. */
  "schema",
  /** There is no document of that name, or no such version. */
  "notFound",
  /** The document was restored after the update of this restore was computed. */
  "conflict",
  /** Earlier parts of the command are missing. */
  "incomplete",
  /** The access of the author was ended. */
  "revoked",
] as const;

export type EditResult =
  | {
      readonly type: "done";
      /** Whether parts of the update wait for other updates that are missing. */
      readonly isWaiting: boolean;
    }
  | {
      readonly type: "refused";
      readonly reason: (typeof REFUSALS)[number];
      /** For people. */
      readonly text: string;
    };

export type DocumentResult =
  | EditResult
  | { readonly type: "edits"; readonly results: readonly EditResult[] };

const done = [1, { isWaiting: bool }] as const;
const refused = [2, { reason: oneOf(REFUSALS), text }] as const;

export const resultCodec: Codec<DocumentResult> = union<DocumentResult>({
  done,
  refused,
  edits: [3, { results: list(union<EditResult>({ done, refused })) }],
});
