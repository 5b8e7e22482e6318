/** The format in which the table in PostgreSQL keeps the snapshot of one document. */

import { bool, bytes, crc32c, decode, decodes, encode, list, option, struct, text, uint } from "@quorate/kernel";

import type { Authorship } from "./authors.ts";
import type { PendingChange } from "./changes.ts";
import { authorsCodec, changeCodec, documentCodec } from "./snapshot-format.ts";
import type { DocumentState } from "./stored-document.ts";

/** The version of this format. postgres-tables.ts says how to introduce another one. */
export const FORMAT: number = 1;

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

const COMMON_FIELDS = {
  state: documentCodec,
  content: bytes,
  versions: list(struct<WholeDocument["versions"][number]>({ timeMs: uint, label: text, delta: bytes })),
  authors: authorsCodec,
  restores: uint,
} as const;
const wholeCodec = struct<WholeDocument>({ ...COMMON_FIELDS, isDeleted: bool, change: option(changeCodec) });
const packedCodec = struct<Packed>({ document: option(wholeCodec), lastChange: uint });
const checkedCodec = struct<{ readonly format: number; readonly checksum: number; readonly body: Uint8Array }>({
  format: uint,
  checksum: uint,
  body: bytes,
});

/** The first release's snapshots have no format, and no mark for a deleted document. */
const firstCheckedCodec = struct<{ readonly checksum: number; readonly body: Uint8Array }>({
  checksum: uint,
  body: bytes,
});
const firstPackedCodec = struct<{
  readonly document: Omit<WholeDocument, "isDeleted"> | undefined;
  readonly lastChange: number;
}>({
  document: option(struct<Omit<WholeDocument, "isDeleted">>({ ...COMMON_FIELDS, change: option(changeCodec) })),
  lastChange: uint,
});

export function packDocument(packed: Packed): Uint8Array {
  const body = encode(packedCodec, packed);
  return encode(checkedCodec, { format: FORMAT, checksum: crc32c(body), body });
}

/** Returns undefined if the bytes are damaged, or have the format of a later release. */
export function unpackDocument(state: Uint8Array): Packed | undefined {
  const checked = decodes(checkedCodec, state) ? decode(checkedCodec, state) : undefined;
  // Some of the first release's snapshots can be decoded in this layout too, so only the checksums tell the two apart.
  if (checked?.format !== FORMAT || checked.checksum !== crc32c(checked.body)) return unpackFirst(state);
  return decode(packedCodec, checked.body);
}

function unpackFirst(state: Uint8Array): Packed | undefined {
  if (!decodes(firstCheckedCodec, state)) return undefined;
  const { checksum, body } = decode(firstCheckedCodec, state);
  if (checksum !== crc32c(body)) return undefined;
  const { document, lastChange } = decode(firstPackedCodec, body);
  if (document === undefined) return { document, lastChange };
  // That release gave two versions the same time if no edit came between them. The time identifies a version, so
  // removing the second would remove the first.
  let lastMs = -1;
  const versions = document.versions.map((each) => ({ ...each, timeMs: (lastMs = Math.max(each.timeMs, lastMs + 1)) }));
  // It also accepted edits of a deleted document, and the log after this snapshot may have some.
  return { document: { ...document, versions, isDeleted: false }, lastChange };
}
