/**
 * The document store's commands and their results. Their tags are stored on disk, so append new ones and never
 * renumber.
 */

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
  /** The version of the editor's schema, or 0 if the client declares none. */
  readonly schema: number;
  /**
   * Whether this is a connection's first edit. Before such an edit, the store saves the document's state as a version,
   * but at most once a minute.
   */
  readonly isFirst: boolean;
  /** The edit as a Yjs v1 update. */
  readonly update: Uint8Array;
}

export interface Edit extends AnonymousEdit {
  readonly author?: Author | undefined;
  /** Present if the update comes from the `load` hook. */
  readonly load?: Load | undefined;
}

export type Load =
  /** The content of a document that the log does not have. It has no effect if another node's load came first. */
  | ({ readonly type: "row" } & Unloads)
  /** The application has no content for an unloaded document. */
  | ({ readonly type: "nothing" } & Unloads);

interface Unloads {
  /**
   * How often the document had been unloaded when the `load` hook was called. If it has been unloaded again since, the
   * hook's result is outdated and is ignored.
   */
  readonly unloads: number;
}

/** Gives a document other content. */
export interface Replace {
  readonly name: string;
  /**
   * How often the document had been restored, replaced, written or deleted when `update` was computed. The command is
   * refused if that has happened again since.
   */
  readonly restores: number;
  /**
   * A Yjs v1 update that changes the document to the new content. It was computed from the document as it was
   * before this command was submitted.
   */
  readonly update: Uint8Array;
}

/** Gives a document the content of a version. */
export interface Restore extends Replace {
  /** The time that identifies the version to restore. */
  readonly versionMs: number;
}

/** The commands that discard all that a document has. */
export type Overwrite =
  /**
   * Merges the update, unless another replacement or a restore came first. Creates the document, even if it was
   * deleted.
   */
  | ({ readonly type: "replace" } & Replace)
  /**
   * Deletes the content permanently, also from clients that reconnect later with an old copy. All edits are then
   * refused until a `replace` or a `write`. That also holds for a document that had no content yet, because an editor
   * may have it open.
   */
  | { readonly type: "delete"; readonly name: string }
  /**
   * Deletes a document that is damaged on all members. Its ids are lost, so clients that still have a copy bring the
   * content back once the document has been created again.
   */
  | { readonly type: "deleteDamaged"; readonly name: string };

/** The commands that an `awaited` command can wrap, in order to give the hooks a context. */
export type AwaitedCommand =
  | Overwrite
  /**
   * A deletion in the log of the first release, which nobody writes any more (see log/first-release.ts). It fails for a
   * document without content, and the next edit creates the document again.
   */
  | { readonly type: "erase"; readonly name: string }
  /** Keeps the current state as a version and merges the update, unless another restore or a deletion came first. */
  | ({ readonly type: "restore" } & Restore);

/** One part of a command that is too long for a single log entry. */
export interface Part {
  /** A random id that all parts of one command share. */
  readonly id: number;
  /** The part's position in the command, counted from 0. */
  readonly index: number;
  readonly bytes: Uint8Array;
}

export type DocumentCommand =
  /** Merges an update. Creates the document if necessary, unless it was deleted. */
  | ({ readonly type: "edit" } & AnonymousEdit)
  /** Applies several edits in order. Each has its own result. */
  | { readonly type: "edits"; readonly edits: readonly Edit[] }
  /**
   * Applies the edit that a write of JSON has computed, unless another write, a replacement, a restore or a deletion
   * came first. Creates the document, even if it was deleted.
   */
  | ({ readonly type: "write" } & Omit<Edit, "load"> & Replace)
  /** Refuses all further edits from a user's current sessions. */
  | { readonly type: "revoke"; readonly user: string }
  /** Refuses all further edits of a document from its current sessions, until they have been authenticated again. */
  | { readonly type: "revokeDocument"; readonly document: string }
  /** Replaces the context with which a user's unconfirmed edits of a document are delivered. */
  | { readonly type: "renewContext"; readonly document: string; readonly user: string; readonly context: string }
  /** The application has confirmed these changes. */
  | { readonly type: "delivered"; readonly receipts: readonly Receipt[] }
  | AwaitedCommand
  /** Executes a command, and has the `change` hook called at once, with this context. The caller may wait for that. */
  | { readonly type: "awaited"; readonly command: AwaitedCommand; readonly context?: string | undefined }
  /**
   * Unloads a document, so that it is loaded again at its next use. It has no effect if the document has undelivered
   * changes or a labelled version.
   */
  | { readonly type: "unload"; readonly name: string }
  /** Keeps the current state as a version with a label. */
  | { readonly type: "keep"; readonly name: string; readonly label: string }
  /** Removes the version that this time identifies. */
  | { readonly type: "removeVersion"; readonly name: string; readonly versionMs: number }
  /** One part of a long command. The last part executes the whole command and returns its result. */
  | ({ readonly type: "part"; readonly isLast: boolean } & Part);

const edit = { name: text, schema: uint, isFirst: bool, update: bytes } as const;
const author = option(struct<Author>({ user: text, epoch: uint, context: option(text) }));
const unloads = { unloads: uint } as const;
const load = option(union<Load>({ row: [0, unloads], nothing: [2, unloads] }));

const AWAITED_COMMANDS = {
  delete: [2, { name: text }],
  deleteDamaged: [10, { name: text }],
  erase: [23, { name: text }],
  replace: [18, { name: text, restores: uint, update: bytes }],
  restore: [5, { name: text, versionMs: uint, restores: uint, update: bytes }],
} as const;

const COMMANDS = {
  ...AWAITED_COMMANDS,
  edit: [1, edit],
  keep: [3, { name: text, label: text }],
  removeVersion: [22, { name: text, versionMs: uint }],
  part: [6, { id: uint, index: uint, isLast: bool, bytes }],
  edits: [17, { edits: list(struct<Edit>({ ...edit, author, load })) }],
  revoke: [8, { user: text }],
  delivered: [9, { receipts: list(struct<Receipt>({ name: text, version: uint })) }],
  revokeDocument: [11, { document: text }],
  renewContext: [12, { document: text, user: text, context: text }],
  write: [21, { ...edit, author, restores: uint }],
  unload: [16, { name: text }],
  awaited: [19, { command: union<AwaitedCommand>(AWAITED_COMMANDS), context: option(text) }],
} as const;

/** Returns the first byte of a command's encoding. */
export function tagOf(type: DocumentCommand["type"]): number {
  return COMMANDS[type][0];
}

export const commandCodec: Codec<DocumentCommand> = union<DocumentCommand>(COMMANDS);

export function isDeletion(command: DocumentCommand): boolean {
  const { type } = command.type === "awaited" ? command.command : command;
  return type === "delete" || type === "deleteDamaged";
}

/**
 * Whether this release understands a command. A long command is judged by its first part, which begins with the
 * command's tag.
 */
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
  /** Another restore, replacement, write or deletion was applied after this command's update had been computed. */
  "conflict",
  /** Earlier parts of the command are missing. */
  "incomplete",
  /** The author's access was revoked. */
  "revoked",
  /** The document was unloaded. The edit can be sent again once it has been loaded. */
  "unloaded",
  /** The document was deleted, and has not been created again. */
  "deleted",
  /** The document has as many labelled versions as it may have. */
  "tooManyVersions",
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
      /** A human-readable explanation. */
      readonly text: string;
    };

export type DocumentResult = EditResult | { readonly type: "edits"; readonly results: readonly EditResult[] };

const done = [1, { isWaiting: bool }] as const;
const refused = [2, { reason: oneOf(REFUSALS), text }] as const;

export const resultCodec: Codec<DocumentResult> = union<DocumentResult>({
  done,
  refused,
  edits: [3, { results: list(union<EditResult>({ done, refused })) }],
});
