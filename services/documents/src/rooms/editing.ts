/**
 * Reads and edits documents on behalf of client connections. Reads use this node's replica. Edits are checked, batched
 * and submitted to the log, and count as stored once they are committed.
 */

import { checkCost, Doc, DocumentError, type Effect, effectOf, includes, memoryFor } from "@quorate/crdt/document";
import type { Clock, Outcome, Quota } from "@quorate/service";

import { type DocumentLog, isRefused } from "../log/log.ts";
import type { DocumentResult, Edit, EditResult } from "../state/commands.ts";
import { type DocumentStore, TOO_LARGE } from "../state/document-store.ts";
import { moveFault } from "../storage/moved-log.ts";
import { NextRun } from "./next-run.ts";

export type EditOutcome =
  | { readonly type: "stored"; readonly isWaiting: boolean }
  /** The client may not edit. */
  | { readonly type: "refused"; readonly reason: string }
  /** There is no room for edits. */
  | { readonly type: "full" }
  /** The update can never be applied. */
  | { readonly type: "invalid"; readonly reason: string }
  /** The outcome is unknown: the edit may have been stored, or may still be stored later. */
  | { readonly type: "unknown"; readonly reason: string };

export const STORAGE_FULL =
  "the storage is full: delete documents, or remove old versions with documents.removeVersion";

/** The outcome of an edit whose client is allowed to make it. */
export type StoreOutcome = Exclude<EditOutcome, { type: "refused" }>;

/** An update up to this length is always decoded and examined, even if it is longer than the storage quota. */
const SHORT_BYTES = 8 << 20;
/**
 * A client may send its whole copy of a document as one update. We assume that such an update is at most this many
 * times as large as the document on disk.
 */
const COPY_RATIO = 8;
const UNKNOWN: EditOutcome = { type: "unknown", reason: "the edits could not be stored in time" };
/** The client sends such an edit again, and it then either fits or is refused for good. */
const CROWDED: EditOutcome = {
  type: "unknown",
  reason: "the edits that are being stored leave no room for this one in the document: try again",
};
const OVERTAKEN: EditOutcome = { type: "unknown", reason: "the log was moved while the edits were being stored" };
/**
 * The most work that merging one edit may take, counted in comparisons with concurrent insertions. An edit that might
 * need more is first tried on a copy of the document. That takes over a second for a large document, so the limit is
 * far above the cost of ordinary edits.
 */
const SCAN_STEPS = 200_000_000;

/**
 * Edits that arrive while earlier ones are being stored are collected, and then share a log entry and a disk sync. They
 * wait at most this long, so that a long or stuck command does not hold up the other documents.
 */
const COLLECT_MS = 20;

/** A batch of edits that is larger than this is split into several commands. */
export const COMMAND_BYTES: number = 256 << 10;

export interface Submitted {
  readonly edit: Edit;
  readonly onOutcome: (outcome: EditOutcome) => void;
}

export class Editing {
  readonly quota: Quota;
  private readonly documents: DocumentStore;
  private readonly log: DocumentLog;
  private readonly clock: Clock;
  /** Called for each outcome, for metrics. */
  private readonly count: (outcome: EditOutcome["type"]) => void;
  /** The edits collected since the last submission. Each inner array must stay together in one command. */
  private readonly gathered: Submitted[][] = [];
  /** For each document, the memory that the edits without an outcome will add to it. */
  private readonly growth = new Map<string, number>();
  private submittedMs = -Infinity;
  /** Number of commands with edits that have no outcome yet. */
  private running = 0;
  private readonly submission: NextRun;

  constructor(documents: DocumentStore, log: DocumentLog, clock: Clock, count: (outcome: EditOutcome["type"]) => void) {
    this.documents = documents;
    this.log = log;
    this.quota = log.quota;
    this.clock = clock;
    this.count = count;
    // Wait for the rest of this turn's input, so that edits which arrive together are stored together.
    const schedule = { clock, atEnd: (run: () => void) => void clock.soon(run) };
    this.submission = new NextRun(schedule, () => this.submit());
  }

  /**
   * Returns this node's replica of a document, which the caller must not change. It is empty if the document does not
   * exist.
   */
  read(name: string): Doc {
    return this.documents.read(name);
  }

  isDeleted(name: string): boolean {
    return this.documents.isDeleted(name);
  }

  /** Whether any edit is still waiting for its outcome. */
  get isBusy(): boolean {
    return this.gathered.length + this.log.size > 0;
  }

  /**
   * Whether a document has everything in an update, so that the update can be acknowledged without storing it. This is
   * always false once a move has closed the log, because the update may have arrived too late to be copied.
   */
  includes(name: string, update: Uint8Array): boolean {
    if (moveFault(this.documents) !== "") return false;
    return this.mayBeCopy(name, update) && includes(this.read(name), update);
  }

  /** What an update would change for users. */
  effectOf(name: string, update: Uint8Array): Effect {
    return this.mayBeCopy(name, update) ? effectOf(this.read(name), update) : "content";
  }

  /** Checks an edit of this length against the storage quota. Returns the failure, or undefined if there is room. */
  quotaFault(bytes: number): StoreOutcome | undefined {
    if (bytes > Math.max(SHORT_BYTES, this.quota.bytes)) {
      return { type: "invalid", reason: "the edit is too large to be stored: on a cluster, see --documents-bytes" };
    }
    // The parts of an edit are collected in memory, so we must not wait for the end of one that can never fit.
    if (bytes > Math.max(SHORT_BYTES, this.documents.openLimit)) return { type: "invalid", reason: TOO_LARGE };
    return this.quota.exceeded ? { type: "full" } : undefined;
  }

  /**
   * Checks a client's copy of a whole document before this node decodes it, with the same limits as for an edit.
   * @throws DocumentError if the update is invalid, or would take too long to decode.
   */
  faultOfCopy(update: Uint8Array): StoreOutcome | undefined {
    const [refusal, empty] = [this.quotaFault(update.length), new Doc({ client: 0 })];
    if (refusal !== undefined) return refusal;
    const { openLimit } = this.documents;
    const { decodedBytes, addedBytes } = memoryFor(empty, update, openLimit);
    if (Math.max(decodedBytes, addedBytes) > openLimit) return { type: "invalid", reason: TOO_LARGE };
    checkCost(empty, update, SCAN_STEPS);
    return undefined;
  }

  store(edit: Edit, onOutcome: (outcome: EditOutcome) => void): void {
    this.storeAll([{ edit, onOutcome }]);
  }

  /**
   * Stores an edit that has just been computed to give a document some content. The outcome is undefined if another
   * such edit came first. The caller must then compute it again, because the two contents would mix.
   */
  write(edit: Edit, onOutcome: (outcome: EditOutcome | undefined) => void): void {
    const finish = (outcome: EditOutcome): void => {
      this.count(outcome.type);
      onOutcome(outcome);
    };
    const added = this.admit(edit);
    if (typeof added !== "number") return finish(added);
    const restores = this.documents.documents.get(edit.name)?.restores ?? 0;
    this.log.execute({ type: "write", ...edit, restores }, (outcome) => {
      this.quota.release(edit.update.length);
      this.grow(edit.name, -added);
      if (this.isTooLate(edit)) finish(OVERTAKEN);
      else if (isRefused(outcome, "conflict")) onOutcome(undefined);
      else finish(outcome.type === "done" && outcome.result.type !== "edits" ? outcomeOf(outcome.result) : UNKNOWN);
    });
  }

  /**
   * Stores edits in one command, so that none is stored without the ones before it. If a check rejects an edit, the
   * edits after it are dropped and get no outcome.
   */
  storeAll(edits: readonly Submitted[]): void {
    const accepted: Submitted[] = [];
    try {
      for (const { edit, onOutcome } of edits) {
        const added = this.admit(edit);
        const finish = (outcome: EditOutcome): void => {
          if (typeof added === "number") this.grow(edit.name, -added);
          this.count(outcome.type);
          onOutcome(outcome);
        };
        if (typeof added !== "number") return finish(added);
        accepted.push({ edit, onOutcome: finish });
      }
    } finally {
      if (accepted.length > 0) {
        this.gathered.push(accepted);
        this.schedule();
      }
    }
  }

  /**
   * Whether an update is short enough that it could be a client's copy of the whole document. A much longer update is
   * not worth decoding to compare it with the document, and neither is one that would not fit into memory.
   */
  private mayBeCopy(name: string, update: Uint8Array): boolean {
    const bytes = this.documents.documents.get(name)?.bytes ?? 0;
    if (update.length > SHORT_BYTES + COPY_RATIO * bytes) return false;
    const { openLimit } = this.documents;
    return memoryFor(this.read(name), update, openLimit).decodedBytes <= openLimit;
  }

  /**
   * Checks an edit, and reserves its share of the quota and of its document's memory. Returns the reserved memory in
   * bytes, or the failure. Without the reservation, edits that arrive together would all be checked against the same
   * state of their document.
   */
  private admit(edit: Edit): number | EditOutcome {
    const { name, update } = edit;
    const refusal = this.quotaFault(update.length) ?? this.faultOf(edit);
    if (refusal !== undefined) return refusal;
    const { addedBytes } = memoryFor(this.read(name), update);
    if (addedBytes > 0 && addedBytes + (this.growth.get(name) ?? 0) > this.documents.roomIn(name)) return CROWDED;
    this.quota.reserve(update.length);
    this.grow(name, addedBytes);
    return addedBytes;
  }

  private grow(name: string, bytes: number): void {
    const total = (this.growth.get(name) ?? 0) + bytes;
    if (total > 0) this.growth.set(name, total);
    else this.growth.delete(name);
  }

  /**
   * Whether a move has closed the log to this edit. Content from the `load` hook is still accepted, because the move
   * has to load the documents that it reads, and stores its copies in the same way.
   */
  private isTooLate({ load }: Edit): boolean {
    return load === undefined && moveFault(this.documents) !== "";
  }

  private schedule(): void {
    if (this.gathered.length > 0)
      this.submission.at(this.submittedMs + (this.running > 0 ? COLLECT_MS : this.log.pauseMs));
  }

  private submit(): void {
    this.submittedMs = this.clock.now();
    let edits: Submitted[] = [];
    let bytes = 0;
    for (const group of this.gathered.splice(0)) {
      const added = bytesOf(group) + contextBytesOf(group);
      if (bytes > 0 && bytes + added > COMMAND_BYTES) {
        this.execute(edits);
        [edits, bytes] = [[], 0];
      }
      edits.push(...group);
      bytes += added;
    }
    this.execute(edits);
  }

  private execute(edits: Submitted[]): void {
    const command = { type: "edits", edits: edits.map(({ edit }) => edit) } as const;
    const bytes = bytesOf(edits);
    let hasEnded = false;
    this.running++;
    this.log.execute(command, (outcome) => {
      // This callback is called a second time if it throws.
      if (!hasEnded) {
        hasEnded = true;
        this.quota.release(bytes);
        this.running--;
        this.schedule();
      }
      const results = resultsOf(outcome);
      let at = 0;
      // Remove each edit from the list before calling its `onOutcome`. If that throws, this callback runs again, and
      // then handles only the remaining edits.
      while (edits.length > 0) {
        const { edit, onOutcome } = edits.shift()!;
        const result = results[at++];
        if (this.isTooLate(edit)) onOutcome(OVERTAKEN);
        else onOutcome(result === undefined ? UNKNOWN : outcomeOf(result));
      }
    });
  }

  /**
   * Rejects an edit that would take too much memory or time. Such an edit must not reach the log, because every node
   * would then have to apply it, and again after each restart.
   */
  private faultOf(edit: Edit): EditOutcome | undefined {
    if (this.isTooLate(edit)) return { type: "refused", reason: moveFault(this.documents) };
    const { name, update, load } = edit;
    try {
      const reason = this.documents.sizeFault(name, update, this.clock.now());
      if (reason !== "") return { type: "invalid", reason };
      // A row is not checked, because it comes from the application, and the check would decode it once more.
      if (load?.type !== "row") checkCost(this.read(name), update, SCAN_STEPS);
      return undefined;
    } catch (error) {
      if (error instanceof DocumentError) return { type: "invalid", reason: error.message };
      throw error;
    }
  }
}

function bytesOf(edits: readonly Submitted[]): number {
  return edits.reduce((sum, { edit }) => sum + edit.update.length, 0);
}

/** Returns the total size of the authors' contexts in these edits. A context can be far larger than the edit itself. */
function contextBytesOf(edits: readonly Submitted[]): number {
  return edits.reduce((sum, { edit }) => sum + (edit.author?.context?.length ?? 0), 0);
}

function outcomeOf(result: EditResult): EditOutcome {
  if (result.type === "done") return { type: "stored", isWaiting: result.isWaiting };
  // Treat this like a lost command: the client reconnects, which loads the document, and sends the edit again.
  if (result.reason === "unloaded") return { type: "unknown", reason: result.text };
  return { type: result.reason === "malformed" ? "invalid" : "refused", reason: result.text };
}

function resultsOf(outcome: Outcome<DocumentResult>): readonly EditResult[] {
  return outcome.type === "done" && outcome.result.type === "edits" ? outcome.result.results : [];
}
