/** The format in which the table in PostgreSQL keeps the snapshot of one document. */

import { bool, bytes, crc32c, decode, decodes, encode, list, option, struct, text, uint } from "@quorate/kernel";

import type { Authorship } from "./authors.ts";
import type { PendingChange } from "./changes.ts";
import { authorsCodec, changeCodec, documentCodec } from "./snapshot-format.ts";
import type { DocumentState } from "./stored-document.ts";

/** The version of this format. postgres-tables.ts says how to introduce another one. */
const FORMAT = 1;

/** All that the store has of a document that is never unloaded, with bytes in place of references to a disk. */
export interface WholeDocument {
  readonly state: Omit<DocumentState, "content">;
  readonly content: Uint8Array;
  readonly versions: readonly { readonly timeMs: number; readonly label: string; readonly delta: Uint8Array }[];
  readonly authors: readonly Authorship[];
  readonly restores: number;
  readonly isDeleted: boolean;
  readonly change: PendingChange | undefined;
}

interface Packed {
  /** The document, or undefined if it does not exist because all commands for its name were refused. */
  readonly document: WholeDocument | undefined;
  /** The version number of the document's last change. */
  readonly lastChange: number;
}

const wholeCodec = struct<WholeDocument>({
  state: documentCodec,
  content: bytes,
  versions: list(struct<WholeDocument["versions"][number]>({ timeMs: uint, label: text, delta: bytes })),
  authors: authorsCodec,
  restores: uint,
  isDeleted: bool,
  change: option(changeCodec),
});
const packedCodec = struct<Packed>({ document: option(wholeCodec), lastChange: uint });
const checkedCodec = struct<{ readonly format: number; readonly checksum: number; readonly body: Uint8Array }>({
  format: uint,
  checksum: uint,
  body: bytes,
});

export function packDocument(packed: Packed): Uint8Array {
  const body = encode(packedCodec, packed);
  return encode(checkedCodec, { format: FORMAT, checksum: crc32c(body), body });
}

/** Returns undefined if the bytes are damaged, or have the format of a later release. */
export function unpackDocument(state: Uint8Array): Packed | undefined {
  if (!decodes(checkedCodec, state)) return undefined;
  const { format, checksum, body } = decode(checkedCodec, state);
  return format === FORMAT && checksum === crc32c(body) ? decode(packedCodec, body) : undefined;
}
