/**
 * The documents of a cluster as a replicated state machine. Its commands are updates of Yjs clients, in one order on
 * every node.
 *
 * Updates commute, so the log would not be needed to make replicas equal. It is what makes them durable: an edit that
 * was acknowledged is on a majority of the disks. Repeating an update has no effect, so a client that does not know
 * whether an edit was stored sends it again.
 */

import {
  type Applied,
  RowSnapshotSink,
  RowSnapshotSource,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
  type Values,
} from "@quorate/consensus";
import { type Doc, fitsInto, includes, isIncomplete, memoryOf } from "@quorate/crdt/document";
import { type Codec, crc32c, decode, MalformedInput, utf8 } from "@quorate/kernel";

import { AUTHORSHIP_BYTES, withAuthor } from "./authors.ts";
import { Changes } from "./changes.ts";
import {
  commandCodec,
  type DocumentCommand,
  type DocumentResult,
  type Edit,
  type EditResult,
  isKnown,
  type Restore,
  resultCodec,
} from "./commands.ts";
import { Contents } from "./contents.ts";
import { DocumentReader, DocumentRows } from "./snapshot-format.ts";
import { OpenDocuments } from "./open-documents.ts";
import { PartialCommands } from "./partial-commands.ts";
import { Revocations } from "./revocations.ts";
import { StoredDocument } from "./stored-document.ts";
import type { Version } from "./versions.ts";

/** A command for one document. */
type Change = Extract<DocumentCommand, { name: string }>;

const DONE: EditResult = { type: "done", isWaiting: false };
const WAITING: EditResult = { type: "done", isWaiting: true };
/** Approximate memory of a closed document, besides its name and versions. */
const DOCUMENT_BYTES = 350;

export class DocumentStore implements StateMachine<DocumentResult> {
  readonly results: Codec<DocumentResult> = resultCodec;
  /** Also those that were deleted. */
  documents: Map<string, StoredDocument> = new Map();
  /** Number of documents, without deleted ones. */
  size = 0;
  changes: Changes = new Changes();
  revocations: Revocations = new Revocations();
  /** Called for each revocation on this node. Not part of the state. */
  onRevoked: () => void = () => {};
  /** Called for each change on this node. Not part of the state. */
  onUpdate: (name: string, update: Uint8Array) => void = () => {};
  /** Called when a snapshot has replaced all documents, before any later change. */
  onInstall: () => void = () => {};
  /** Open snapshots. */
  private readonly snapshots = new Set<DocumentRows>();
  private readonly keepsDeleted: boolean;
  private contents: Contents;
  private opened: OpenDocuments;
  private partial = new PartialCommands();
  /** The sum of the checksums of all documents, modulo 2^32. */
  private checksum = 0;

  /**
   * @param openBytes - Memory for the open documents, and so for the largest one.
   * @param keepsDeleted - Whether deleted content stays in documents, as snapshots of Yjs need.
   */
  constructor(
    openBytes: number = 2 ** 30,
    { keepsDeleted = false }: { keepsDeleted?: boolean } = {},
  ) {
    this.keepsDeleted = keepsDeleted;
    this.contents = new Contents(keepsDeleted);
    this.opened = new OpenDocuments(openBytes, (document) => this.capture(document));
  }

  versionOf(command: Uint8Array): number | undefined {
    return isKnown(command) ? 1 : undefined;
  }

  apply(command: Uint8Array, { timeMs }: Pick<Applied, "timeMs">): DocumentResult {
    this.partial.expire(timeMs);
    try {
      return this.execute(decode(commandCodec, command), timeMs);
    } catch (error) {
      if (!(error instanceof MalformedInput)) throw error;
      return refused("malformed", "the command is malformed");
    }
  }

  get values(): Values {
    return this.contents.values;
  }

  /** Bytes of all documents and versions on disk, approximately. */
  get storedBytes(): number {
    return this.contents.bytes;
  }

  /** Estimated memory that stays while all documents are closed. */
  get memoryBytes(): number {
    return this.contents.indexBytes + this.changes.bytes;
  }

  /** A document, only for reading; empty if there is none. @throws ValueLost */
  read(name: string): Doc {
    const document = this.documents.get(name);
    if (document === undefined) return new StoredDocument(this.contents, name).open();
    return this.opened.open(document);
  }

  /** One of the current `versions` of a document, as a new document. @throws ValueLost */
  readVersion(name: string, version: Version): Doc {
    const document = this.documents.get(name)!;
    this.opened.open(document);
    return document.read(version);
  }

  /** The documents of which the structure is in memory. */
  openDocuments(): Iterable<StoredDocument> {
    return this.opened.all();
  }

  /** Estimated memory of the open documents. */
  get openBytes(): number {
    return this.opened.bytes;
  }

  /** Whether this node could still open the document after the update. @throws DocumentError if the update is invalid */
  hasRoomFor(name: string, update: Uint8Array): boolean {
    const doc = this.read(name);
    const bytes = memoryOf(doc, this.documents.get(name)?.size ?? 0);
    return fitsInto(doc, update, this.opened.limit - bytes);
  }

  /** Writes the changes of an open document to the disk, so that checkpoints need not contain it. @throws ValueLost */
  store(document: StoredDocument): void {
    if (document.isStored) return;
    this.capture(document);
    document.store();
  }

  /** Keeps only the stored form of a document, on disk. @throws ValueLost */
  close(document: StoredDocument): void {
    this.opened.close(document);
  }

  snapshot(): SnapshotSource {
    const rows = new DocumentRows(this.documents.values(), this.partial.all(), this, (closed) =>
      this.snapshots.delete(closed),
    );
    this.snapshots.add(rows);
    return new RowSnapshotSource(rows);
  }

  receive(): SnapshotSink {
    return new RowSnapshotSink(new DocumentReader(new Contents(this.keepsDeleted)));
  }

  install(state: SnapshotSink): void {
    // `receive` created it.
    const { rows } = state as RowSnapshotSink<DocumentReader>;
    this.documents = rows.documents;
    this.partial = rows.partial;
    this.contents = rows.contents;
    this.changes = rows.changes;
    this.revocations = rows.revocations;
    this.checksum = 0;
    this.size = 0;
    for (const each of this.documents.values()) this.count(each, 1);
    this.opened = new OpenDocuments(this.opened.limit, (document) => this.capture(document));
    this.onInstall();
  }

  digest(): number {
    const { documents, partial, changes, revocations } = this;
    return (
      this.checksum + documents.size + partial.all().length + changes.bytes + revocations.epoch
    );
  }

  private execute(command: DocumentCommand, timeMs: number): DocumentResult {
    if (command.type === "edits") {
      return {
        type: "edits",
        results: command.edits.map((edit) => this.change({ type: "edit", ...edit }, timeMs)),
      };
    }
    if (command.type === "part") {
      if (!this.partial.add({ ...command, timeMs }))
        return refused("incomplete", "parts are missing");
      return command.isLast ? this.apply(this.partial.take(command.id), { timeMs }) : DONE;
    }
    if (command.type === "revoke") {
      this.revocations.add(command.user, timeMs);
      this.onRevoked();
    } else if (command.type === "delivered") {
      for (const receipt of command.receipts) this.changes.confirm(receipt);
    } else return this.change(command, timeMs);
    return DONE;
  }

  private change(command: Change, timeMs: number): EditResult {
    this.count(this.documents.get(command.name), -1);
    const result =
      command.type === "edit" ? this.edit(command, timeMs) : this.manage(command, timeMs);
    this.count(this.documents.get(command.name), 1);
    return result;
  }

  /** Adds a document to the totals, or subtracts it. */
  private count(document: StoredDocument | undefined, sign: 1 | -1): void {
    if (document === undefined) return;
    this.checksum = (this.checksum + sign * checksumOf(document)) >>> 0;
    this.size += sign * Number(document.exists);
    this.contents.indexBytes += sign * (DOCUMENT_BYTES + 2 * document.name.length);
    this.contents.indexBytes += sign * AUTHORSHIP_BYTES * document.authors.length;
  }

  private manage(command: Exclude<Change, { type: "edit" }>, timeMs: number): EditResult {
    const document = this.documents.get(command.name);
    if (document?.exists !== true) {
      return refused("notFound", `there is no document ${command.name}`);
    }
    this.capture(document);
    this.opened.open(document);
    if (command.type === "restore") return this.restore(document, command, timeMs);
    if (command.type === "keep") document.keep(command.label);
    else {
      const update = document.delete(timeMs);
      this.changes.add(command.name, "", timeMs);
      this.onUpdate(command.name, update);
      this.opened.close(document);
    }
    return DONE;
  }

  /**
   * The update of a restore inserts what was missing when it was computed: after another restore, that would be there
   * twice. Edits since then are no conflict, or a document in use could never be restored.
   */
  private restore(document: StoredDocument, restore: Restore, timeMs: number): EditResult {
    const { name, versionMs, restores, update } = restore;
    // A deletion removes all versions, so this also detects a new document with the same name.
    if (document.versionAt(versionMs) === undefined) {
      return refused("notFound", `${name} no longer has the version of that time`);
    }
    if (restores !== document.restores) {
      return refused("conflict", `${name} was restored by another request meanwhile: try again`);
    }
    document.restores++;
    // Without a label, since those with one are few, and the operator's own.
    document.keep("");
    return this.edit({ name, schema: document.schema, isFirst: false, update }, timeMs);
  }

  private edit(edit: Edit, timeMs: number): EditResult {
    const { name, schema, isFirst, update, author, isLoad = false } = edit;
    if (isLoad && this.documents.has(name)) return DONE;
    if (this.revocations.isRevoked(author)) return refused("revoked", "the access was revoked");
    const document = this.documents.get(name) ?? new StoredDocument(this.contents, name);
    if (schema < document.schema) {
      const text = `this document was edited with schema ${document.schema}, which is later than ${schema}`;
      return refused("schema", text);
    }
    this.capture(document);
    // Before the `try`: a disk that has lost the document must not give the edit another result on this node.
    if (this.documents.has(name)) this.opened.open(document);
    document.beforeEdit(timeMs, isFirst);
    try {
      // A copy of deleted content does not create the document again.
      if (!document.exists && includes(document.open(), update)) return DONE;
      document.apply(update, timeMs);
    } catch (error) {
      // Whatever the error is, the same update causes it on every node, and must not stop them all.
      return refused("malformed", error instanceof Error ? error.message : String(error));
    }
    document.schema = schema;
    this.documents.set(name, document);
    // The application has the first content already.
    if (!isLoad) this.record(document, author?.user ?? "", timeMs);
    this.onUpdate(name, update);
    return isIncomplete(this.opened.open(document), update) ? WAITING : DONE;
  }

  private record(document: StoredDocument, user: string, timeMs: number): void {
    const { name, authors, versions, changedMs } = document;
    this.changes.add(name, user, timeMs);
    if (user !== "") document.authors = withAuthor(authors, versions, { user, timeMs: changedMs });
  }

  private capture(document: StoredDocument): void {
    for (const snapshot of this.snapshots) snapshot.capture(document);
  }
}

function checksumOf({ name, checksum, versions, restores }: StoredDocument): number {
  const bytes = utf8(name);
  return crc32c(bytes, 0, bytes.length, checksum) + versions.length + restores;
}

function refused(
  reason: Extract<EditResult, { type: "refused" }>["reason"],
  text: string,
): EditResult {
  return { type: "refused", reason, text };
}
