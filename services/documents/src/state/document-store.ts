/**
 * The documents as a replicated state machine. Its main commands are the updates of Yjs clients, which every
 * node applies in the same order.
 *
 * Updates commute, so the replicas would converge without a log. The log is there for durability: an acknowledged edit
 * is on a majority of the disks, or in PostgreSQL. Applying an update twice has no effect, so a client that does not
 * know whether an edit was stored simply sends it again.
 */

import {
  type Applied,
  RowSnapshotSink,
  RowSnapshotSource,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
  type ValueName,
  type ValueRef,
  type Values,
} from "@quorate/consensus";
import { type Doc, includes, isIncomplete, memoryFor } from "@quorate/crdt/document";
import { type Codec, crc32c, decode, MalformedInput, messageOf, utf8 } from "@quorate/kernel";

import { DELETED } from "../wire/messages.ts";
import { AUTHORSHIP_BYTES, withAuthor } from "./authors.ts";
import { Changes, type Receipt } from "./changes.ts";
import {
  type AwaitedCommand,
  commandCodec,
  type DocumentCommand,
  type DocumentResult,
  type Edit,
  type EditResult,
  isDeletion,
  isKnown,
  type Load,
  type Replace,
  type Restore,
  resultCodec,
} from "./commands.ts";
import { Contents } from "./contents.ts";
import type { WholeDocument } from "./document-format.ts";
import { DocumentReader, DocumentRows } from "./snapshot-format.ts";
import { OpenDocuments } from "./open-documents.ts";
import { PartialCommands } from "./partial-commands.ts";
import { type Author, Revocations } from "./revocations.ts";
import { StoredDocument } from "./stored-document.ts";
import { documentOf, namesOf, refOf } from "./value-names.ts";
import { LABELLED, type Version } from "./versions.ts";

/** A command for one document. */
type Change = Extract<DocumentCommand, { name: string }>;

export const DONE: EditResult = { type: "done", isWaiting: false };
const WAITING: EditResult = { type: "done", isWaiting: true };
export const REVOKED: EditResult = refused("revoked", "the access was revoked");
export const TOO_LARGE =
  "the document would not fit into the memory of the server, or into a row of its database: split it";
const TOO_MANY_VERSIONS =
  "the document's old versions leave no room for this edit: remove some with documents.removeVersion";
const UNLOADED = refused("unloaded", "the document is being loaded again");
/** Approximate memory of a closed document, besides its name and versions. */
const DOCUMENT_BYTES = 350;
/**
 * Measuring a document takes as long as encoding it. If that has lowered its estimated size by less than this share,
 * the document is really almost full, and is not measured again for {@link MEASURE_MS}.
 */
const MEASURE_GAIN = 1 / 16;
const MEASURE_MS = 10_000;

export class DocumentStore implements StateMachine<DocumentResult> {
  readonly results: Codec<DocumentResult> = resultCodec;
  /** All documents by name, including deleted ones. */
  documents: Map<string, StoredDocument> = new Map();
  /** Number of documents, without deleted ones. */
  size = 0;
  changes: Changes = new Changes();
  revocations: Revocations = new Revocations();
  /** Called whenever this node applies a revocation. It is not part of the replicated state. */
  onRevoked: () => void = () => {};
  /** Called whenever this node applies a change to a document. It is not part of the replicated state. */
  onUpdate: (name: string, update: Uint8Array) => void = () => {};
  /** Called whenever this node unloads a document. It is not part of the replicated state. */
  onUnload: (name: string) => void = () => {};
  /** Called whenever a change is to be delivered at once. It is not part of the replicated state. */
  onAwaited: (name: string) => void = () => {};
  /** Called whenever this node applies a confirmation of the `change` hook. It is not part of the replicated state. */
  onDelivered: (receipt: Receipt) => void = () => {};
  /** Called after an earlier release's command whose meaning has changed. See log/earlier-entries.ts. */
  onEarlierEntry: () => void = () => {};
  /** Called when a snapshot has replaced all documents, before any later change. */
  onInstall: () => void = () => {};
  /**
   * The snapshots that are being written. Before a document changes, each of them must get a chance to save its old
   * state.
   */
  private readonly snapshots = new Set<DocumentRows>();
  private readonly keepsDeleted: boolean;
  private readonly documentBytes: number;
  private contents: Contents;
  private opened: OpenDocuments;
  private partial = new PartialCommands();
  /** The sum of the checksums of all documents, modulo 2^32. */
  private checksum = 0;

  /**
   * Creates an empty store.
   * @param openBytes - Memory limit for all open documents together, which also limits the largest document.
   * @param keepsDeleted - Whether deleted content stays in documents, as Yjs snapshots require.
   * @param documentBytes - Limit for the stored size of one document with its versions.
   */
  constructor(
    openBytes: number = 2 ** 30,
    { keepsDeleted = false, documentBytes = Infinity }: { keepsDeleted?: boolean; documentBytes?: number } = {},
  ) {
    this.documentBytes = documentBytes;
    this.keepsDeleted = keepsDeleted;
    this.contents = new Contents(keepsDeleted);
    this.opened = new OpenDocuments(openBytes, (document) => this.capture(document));
  }

  versionOf(command: Uint8Array): number | undefined {
    return isKnown(command) ? 1 : undefined;
  }

  apply(command: Uint8Array, { timeMs }: Pick<Applied, "timeMs">): DocumentResult {
    this.partial.expire(timeMs);
    return this.run(command, timeMs, { isPlain: true });
  }

  /** @param isPlain - Whether the command is a log entry of its own, and has not come in parts. */
  private run(bytes: Uint8Array, timeMs: number, { isPlain = false } = {}): DocumentResult {
    try {
      const command = decode(commandCodec, bytes);
      const result = this.execute(command, timeMs);
      const isOverLimit = result.type === "refused" && result.reason === "tooManyVersions";
      if (isPlain && (isOverLimit || isDeletion(command))) this.onEarlierEntry();
      return result;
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

  /** Estimated memory that the store takes even if all documents are closed. */
  get memoryBytes(): number {
    return this.contents.indexBytes + this.changes.bytes;
  }

  /**
   * Opens a document, which the caller must not change. Returns an empty one if it does not exist or is unloaded.
   * @throws ValueLost if this node's disk has lost the document.
   */
  read(name: string): Doc {
    const document = this.documents.get(name);
    if (document === undefined || document.isUnloaded) return new StoredDocument(this.contents, name).open();
    return this.opened.open(document);
  }

  /** Whether the log has a document, perhaps as a deleted one. If not, the `load` hook is asked for it. */
  isLoaded(name: string): boolean {
    return this.documents.get(name)?.isUnloaded === false;
  }

  /** Whether a document was deleted and has not been created again. */
  isDeleted(name: string): boolean {
    return this.documents.get(name)?.isDeleted === true;
  }

  /** Returns how often a document has been unloaded. */
  unloadsOf(name: string): number {
    return this.documents.get(name)?.unloads ?? 0;
  }

  /** Whether a document can be unloaded without losing an undelivered change, a labelled version or its deletion. */
  mayUnload(name: string): boolean {
    if (!this.isLoaded(name) || this.isDeleted(name) || this.changes.pending.has(name)) return false;
    return this.documents.get(name)!.versions.every(({ label }) => label === "");
  }

  /**
   * Rebuilds one of a document's `versions` as a new document.
   * @throws ValueLost if this node's disk has lost the data.
   */
  readVersion(name: string, version: Version): Doc {
    const document = this.documents.get(name)!;
    this.opened.open(document);
    return document.read(version);
  }

  /** Returns the documents that are currently decoded in memory. */
  openDocuments(): Iterable<StoredDocument> {
    return this.opened.all();
  }

  /** Estimated memory of the open documents. */
  get openBytes(): number {
    return this.opened.bytes;
  }

  /** Memory limit for all open documents together, in bytes. */
  get openLimit(): number {
    return this.opened.limit;
  }

  /**
   * Returns why this node could not store or open the document after an update, or "" if it could.
   * @throws DocumentError if the update is invalid, or ValueLost.
   */
  sizeFault(name: string, update: Uint8Array, nowMs: number): string {
    const [reason, document] = [this.estimatedSizeFault(name, update), this.documents.get(name)];
    if (reason === "" || document === undefined || document.isStored) return reason;
    if (nowMs < document.nextMeasureMs) return reason;
    // The estimate counts every update since the document was stored, even if its content has been deleted again.
    // So we store the document now, which replaces the estimate by its exact size.
    const estimate = document.bytes;
    this.store(document);
    if (estimate - document.bytes < MEASURE_GAIN * estimate) document.nextMeasureMs = nowMs + MEASURE_MS;
    return this.estimatedSizeFault(name, update);
  }

  private estimatedSizeFault(name: string, update: Uint8Array): string {
    const { size = 0, bytes = 0 } = this.documents.get(name) ?? {};
    if (size + update.length > this.documentBytes) return TOO_LARGE;
    if (bytes + update.length > this.documentBytes) return TOO_MANY_VERSIONS;
    const { decodedBytes, addedBytes } = memoryFor(this.read(name), update, this.openLimit);
    const fits = decodedBytes <= this.openLimit && (addedBytes === 0 || addedBytes <= this.roomIn(name));
    return fits ? "" : TOO_LARGE;
  }

  /** Returns how many bytes of memory edits may still add to a document. @throws ValueLost */
  roomIn(name: string): number {
    const document = this.documents.get(name);
    return this.openLimit - (document === undefined || document.isUnloaded ? 0 : document.memory());
  }

  /** Writes the changes of an open document to the disk, so that checkpoints need not contain it. @throws ValueLost */
  store(document: StoredDocument): void {
    if (document.isStored) return;
    this.capture(document);
    document.store();
  }

  /**
   * Writes a document to disk and frees its memory.
   * @throws ValueLost if this node's disk has lost the document.
   */
  close(document: StoredDocument): void {
    this.opened.close(document);
  }

  /** Returns a copy of one document, for a log that keeps each document separately. */
  whole(name: string): WholeDocument | undefined {
    const [{ contents }, document] = [this, this.documents.get(name)];
    if (document === undefined) return undefined;
    const content = contents.read(document.store());
    const versions = document.versions.map((version) => ({ ...version, delta: contents.read(version.content) }));
    const [{ authors, restores, isDeleted }, change] = [document, this.changes.pending.get(name)];
    return { state: document.state(), content, versions, authors, restores, isDeleted, change };
  }

  /** Adds the result of {@link whole} to a store that does not have that document. */
  adopt({ state, content, versions, authors, restores, isDeleted, change }: WholeDocument): void {
    const document = new StoredDocument(this.contents, state.name, { ...state, content });
    for (const { delta, ...version } of versions)
      document.addVersion({ ...version, content: this.contents.add(delta) });
    document.authors = authors;
    document.restores = restores;
    document.isDeleted = isDeleted;
    this.documents.set(state.name, document);
    this.count(document, 1);
    if (change !== undefined) this.changes.set(change);
  }

  /** Removes every trace of a document from this store. It is no command, so the log still has the document. */
  forget(name: string): void {
    const document = this.documents.get(name);
    if (document === undefined) return;
    this.count(document, -1);
    this.documents.delete(name);
    this.opened.remove(document);
    this.changes.confirm({ name, version: Infinity });
    document.release();
  }

  /**
   * Checks that each closed document that a command changes can be read from disk. Old versions are not checked,
   * because damage to them never blocks a command (see `StoredDocument.extend`).
   */
  checkCommand(bytes: Uint8Array): void {
    let command: DocumentCommand;
    try {
      command = decode(commandCodec, bytes);
    } catch (error) {
      if (error instanceof MalformedInput) return;
      throw error;
    }
    if (command.type === "awaited") command = command.command;
    if (command.type === "deleteDamaged") return;
    if (command.type === "part" && command.isLast) this.checkCommand(this.partial.joinedWith(command));
    const changes = "edits" in command ? command.edits : "name" in command ? [command] : [];
    for (const { name } of changes) this.check(name);
  }

  /** Makes sure that a document can be opened, without opening it. @throws ValueLost */
  check(name: string): void {
    const document = this.documents.get(name);
    if (document?.storedRef !== undefined && !document.isOpen) this.values.read(document.storedRef);
  }

  nameValues(refs: ReadonlySet<ValueRef>): ReadonlyMap<ValueRef, ValueName> {
    const names = new Map<ValueRef, ValueName>();
    for (const document of this.documents.values()) {
      const { storedRef = 0, base, versions } = document;
      const isOfVersions = refs.has(base?.ref ?? 0) || versions.some(({ content }) => refs.has(content.ref));
      if (!refs.has(storedRef) && !isOfVersions) continue;
      if (refs.has(storedRef) && document.isOpen) document.rewrite();
      if (isOfVersions) this.storeIfIntact(document);
      for (const [ref, name] of namesOf(document)) if (refs.has(ref)) names.set(ref, name);
    }
    return names;
  }

  copyValue(id: string): Uint8Array | undefined {
    const document = this.documents.get(documentOf(id) ?? "");
    if (document === undefined) return undefined;
    if (refOf(document, id) === undefined) this.storeIfIntact(document);
    const ref = refOf(document, id);
    return ref === undefined ? undefined : this.values.tryRead(ref);
  }

  restoreValue(ref: ValueRef, id: string, bytes: Uint8Array): void {
    const document = this.documents.get(documentOf(id)!)!;
    if (namesOf(document).get(ref)?.id === id) this.values.replace(ref, bytes);
  }

  /**
   * Writes a changed document to disk, unless it is damaged. This helps with repairs. The document's newest version is
   * stored as a delta from the state on disk, and other members can supply that delta only if that state is the current
   * one.
   */
  private storeIfIntact(document: StoredDocument): void {
    const { storedRef, isOpen, isStored } = document;
    if (isStored || (!isOpen && storedRef !== undefined && !this.values.tryRead(storedRef))) return;
    this.opened.open(document);
    this.store(document);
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
    // The cast is safe, because `receive` created this sink.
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
    return this.checksum + documents.size + partial.all().length + changes.bytes + revocations.epoch;
  }

  private execute(command: DocumentCommand, timeMs: number): DocumentResult {
    if (command.type === "edits") {
      return { type: "edits", results: command.edits.map((edit) => this.change({ type: "edit", ...edit }, timeMs)) };
    }
    if (command.type === "part") {
      if (!this.partial.add({ ...command, timeMs })) return refused("incomplete", "parts are missing");
      return command.isLast ? this.run(this.partial.take(command.id), timeMs) : DONE;
    }
    if (command.type === "awaited") return this.awaited(command.command, command.context, timeMs);
    if (command.type === "revoke") {
      this.revocations.add("user", command.user, timeMs);
      this.onRevoked();
    } else if (command.type === "revokeDocument") {
      this.revocations.add("document", command.document, timeMs);
      this.onRevoked();
    } else if (command.type === "renewContext") {
      this.changes.renewContext(command.document, command.user, command.context);
    } else if (command.type === "delivered") {
      for (const receipt of command.receipts) {
        this.changes.confirm(receipt);
        this.onDelivered(receipt);
      }
    } else return this.change(command, timeMs);
    return DONE;
  }

  private awaited(command: AwaitedCommand, context: string | undefined, timeMs: number): EditResult {
    const { name } = command;
    const result = this.change(command, timeMs);
    if (result.type === "refused") return result;
    this.changes.markAwaited(name, context);
    this.onAwaited(name);
    return DONE;
  }

  private change(command: Change, timeMs: number): EditResult {
    this.count(this.documents.get(command.name), -1);
    const result = command.type === "edit" ? this.edit(command, timeMs) : this.manage(command, timeMs);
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
    if (command.type === "unload") return this.unload(command.name, timeMs);
    if (command.type === "replace" || command.type === "write") return this.replace(command, timeMs);
    const document = this.documents.get(command.name);
    if (document?.isUnloaded === true) return UNLOADED;
    if (command.type === "delete" || command.type === "deleteDamaged") return this.delete(command, timeMs);
    if (document?.exists !== true) return refused("notFound", `there is no document ${command.name}`);
    if (command.type === "erase") return this.delete(command, timeMs);
    this.capture(document);
    this.opened.open(document);
    if (command.type === "restore") return this.restore(document, command, timeMs);
    if (command.type === "keep") return keep(document, command.label);
    document.removeVersion(command.versionMs);
    return DONE;
  }

  private delete(
    { type, name }: Extract<Change, { type: "delete" | "deleteDamaged" | "erase" }>,
    timeMs: number,
  ): EditResult {
    const document = this.documents.get(name) ?? new StoredDocument(this.contents, name);
    this.documents.set(name, document);
    this.capture(document);
    if (type === "deleteDamaged") document.clear();
    this.opened.open(document);
    const update = document.delete(timeMs);
    document.isDeleted = type !== "erase";
    // A write of JSON that is under way holds only its difference from the content that we have just deleted. Raising
    // the count makes that write start again.
    document.restores++;
    this.changes.add(name, "", timeMs);
    this.onUpdate(name, update);
    this.opened.close(document);
    return DONE;
  }

  private unload(name: string, timeMs: number): EditResult {
    if (!this.mayUnload(name)) return DONE;
    const document = this.documents.get(name)!;
    this.capture(document);
    this.opened.open(document);
    document.unload(timeMs);
    this.opened.close(document);
    this.onUnload(name);
    return DONE;
  }

  /** Stores content from the `load` hook, unless another node's load or a further unload came first. */
  private load({ name, update }: Edit, { type, unloads }: Load, timeMs: number): EditResult {
    if (unloads !== this.unloadsOf(name) || this.isLoaded(name)) return DONE;
    const document = this.documents.get(name) ?? new StoredDocument(this.contents, name);
    this.capture(document);
    if (type === "nothing") {
      document.isUnloaded = false;
      return DONE;
    }
    if (this.documents.has(name)) this.opened.open(document);
    try {
      document.apply(update, timeMs);
    } catch (error) {
      return malformed(error);
    }
    document.isUnloaded = false;
    this.documents.set(name, document);
    this.opened.open(document);
    // Loaded content needs no call of the `change` hook, because it came from the application.
    this.onUpdate(name, update);
    return DONE;
  }

  /**
   * Applies a restore, unless another restore has been applied since its update was computed. Both updates may insert
   * the same missing content, which would then appear twice. Ordinary edits do not count as a conflict, because a busy
   * document could then never be restored.
   */
  private restore(document: StoredDocument, restore: Restore, timeMs: number): EditResult {
    const { name, versionMs, restores, update } = restore;
    // Deleting a document removes all its versions. So this check also fails if the document was deleted and created
    // again.
    if (document.versionAt(versionMs) === undefined) {
      return refused("notFound", `${name} no longer has the version of that time`);
    }
    if (restores !== document.restores) {
      return refused("conflict", `${name} was written, replaced or restored by another request meanwhile: try again`);
    }
    document.restores++;
    // Keep the current state without a label, because labelled versions are limited in number and belong to the
    // operator.
    document.keep("");
    return this.edit({ name, schema: document.schema, isFirst: false, update }, timeMs);
  }

  /**
   * Applies a replacement or a write, unless another one, a restore or a deletion has been applied since its update was
   * computed. The update would not delete what that one has inserted, so the document would get both contents.
   */
  private replace(command: Replace & Partial<Edit>, timeMs: number): EditResult {
    const { name, restores } = command;
    const { restores: present = 0, schema = 0 } = this.documents.get(name) ?? {};
    if (restores !== present) return refused("conflict", `${name} was replaced by another request meanwhile`);
    const result = this.edit({ schema, isFirst: true, ...command }, timeMs, { mayRecreate: true });
    const document = this.documents.get(name);
    if (result.type === "done" && document !== undefined) document.restores++;
    return result;
  }

  private edit(edit: Edit, timeMs: number, { mayRecreate = false } = {}): EditResult {
    const { name, schema, isFirst, update, author, load } = edit;
    if (load !== undefined) return this.load(edit, load, timeMs);
    if (this.revocations.isRevoked(author, name)) return REVOKED;
    const document = this.documents.get(name) ?? new StoredDocument(this.contents, name);
    if (document.isUnloaded) return UNLOADED;
    if (document.isDeleted && !mayRecreate) return refused("deleted", DELETED);
    if (schema < document.schema) {
      const text = `this document was edited with schema ${document.schema}, which is later than ${schema}`;
      return refused("schema", text);
    }
    this.capture(document);
    // Open the document outside the `try`. A failure of this node's disk must not turn into a refusal of the edit,
    // because the other nodes accept the edit.
    if (this.documents.has(name)) this.opened.open(document);
    document.beforeEdit(timeMs, isFirst);
    try {
      // An empty update does not create a new document. But a deleted one may be created again without any content.
      if (!document.exists && !document.isDeleted && includes(document.open(), update)) return DONE;
      document.apply(update, timeMs);
    } catch (error) {
      return malformed(error);
    }
    document.schema = schema;
    document.isDeleted = false;
    this.documents.set(name, document);
    this.record(document, author, timeMs);
    this.onUpdate(name, update);
    return isIncomplete(this.opened.open(document), update) ? WAITING : DONE;
  }

  private record(document: StoredDocument, author: Author | undefined, timeMs: number): void {
    const user = author?.user ?? "";
    const { name, authors, versions, changedMs } = document;
    this.changes.add(name, user, timeMs, author?.context);
    if (user !== "") document.authors = withAuthor(authors, versions, { user, timeMs: changedMs });
  }

  private capture(document: StoredDocument): void {
    for (const snapshot of this.snapshots) snapshot.capture(document);
  }
}

function keep(document: StoredDocument, label: string): EditResult {
  if (document.versions.filter((version) => version.label !== "").length >= LABELLED) {
    const text = `${document.name} has ${LABELLED} labelled versions already: remove one with documents.removeVersion`;
    return refused("tooManyVersions", text);
  }
  document.keep(label);
  return DONE;
}

function checksumOf({ name, checksum, versions, restores, unloads, isDeleted }: StoredDocument): number {
  const bytes = utf8(name);
  return crc32c(bytes, 0, bytes.length, checksum) + versions.length + restores + unloads + Number(isDeleted);
}

/** Turns any error of an update into a refusal. The same update causes it on every node, and must not stop them all. */
function malformed(error: unknown): EditResult {
  return refused("malformed", messageOf(error));
}

function refused(reason: Extract<EditResult, { type: "refused" }>["reason"], text: string): EditResult {
  return { type: "refused", reason, text };
}
