/** Documents as connections see them: reading on this node, and edits that are stored on a majority. */

import {
  checkCost,
  type Doc,
  DocumentError,
  type Effect,
  effectOf,
  includes,
} from "@quorate/crdt/document";
import type { Clock, Outcome, Quota } from "@quorate/service";

import type { StoreCalls } from "../gateway/store-calls.ts";
import type { DocumentResult, Edit, EditResult } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { NextRun } from "./next-run.ts";

export type EditOutcome =
  | { readonly type: "stored"; readonly isWaiting: boolean }
  /** The client may not edit. */
  | { readonly type: "refused"; readonly reason: string }
  /** There is no room for edits. */
  | { readonly type: "full" }
  /** The update can never be applied. */
  | { readonly type: "invalid"; readonly reason: string }
  /** The edit may be stored, now or later. */
  | { readonly type: "unknown"; readonly reason: string };

export type Unrefused = Exclude<EditOutcome, { type: "refused" }>;

/** An update up to this length is always decoded, and may be longer than the quota. */
const SHORT_BYTES = 8 << 20;
/** Maximum size of a client's copy, in relation to the stored form. */
const COPY_RATIO = 8;
const TOO_LARGE =
  "the document would not fit into the memory of the server: split it, or give the nodes more memory";
const UNKNOWN: EditOutcome = { type: "unknown", reason: "the edits could not be stored in time" };
/**
 * Concurrent insertions that an edit may pass on its way to its place. Edits that might pass more are tried on a copy of
 * the document, which takes over a second for a large one: so this must be more than ordinary edits can reach.
 */
const PASSES = 200_000_000;

/**
 * Time between two submissions of edits: all edits in one are one entry of the log, and one sync of the disk. An edit
 * after a pause is submitted at once.
 */
const SUBMIT_MS = 20;

/** Size from which edits are submitted with several commands. */
export const COMMAND_BYTES: number = 256 << 10;

export interface Submitted {
  readonly edit: Edit;
  readonly onOutcome: (outcome: EditOutcome) => void;
}

export class Editing {
  readonly quota: Quota;
  private readonly documents: DocumentStore;
  private readonly calls: StoreCalls;
  private readonly clock: Clock;
  /** Called for each outcome, for metrics. */
  private readonly count: (outcome: EditOutcome["type"]) => void;
  /** Edits since the last submission, in groups that stay in one command. */
  private readonly gathered: Submitted[][] = [];
  private submittedMs = -Infinity;
  private readonly submission: NextRun;

  constructor(
    documents: DocumentStore,
    calls: StoreCalls,
    quota: Quota,
    clock: Clock,
    count: (outcome: EditOutcome["type"]) => void,
  ) {
    this.documents = documents;
    this.calls = calls;
    this.quota = quota;
    this.clock = clock;
    this.count = count;
    const schedule = { clock, atEnd: (run: () => void) => run() };
    this.submission = new NextRun(schedule, () => this.submit());
  }

  /** The document, only for reading; empty if there is none. */
  read(name: string): Doc {
    return this.documents.read(name);
  }

  /** Whether edits have no outcome yet. */
  get isBusy(): boolean {
    return this.gathered.length + this.calls.size > 0;
  }

  /** Whether a document has everything in an update. */
  includes(name: string, update: Uint8Array): boolean {
    return this.mayBeCopy(name, update) && includes(this.read(name), update);
  }

  /** What an update would change for users. */
  effectOf(name: string, update: Uint8Array): Effect {
    return this.mayBeCopy(name, update) ? effectOf(this.read(name), update) : "content";
  }

  /** The outcome of an edit of this length, if there is no room for it. */
  refusalOf(bytes: number): Unrefused | undefined {
    if (bytes <= Math.max(SHORT_BYTES, this.quota.bytes)) {
      return this.quota.exceeded ? { type: "full" } : undefined;
    }
    return { type: "invalid", reason: "the edit is too large to be stored: see --documents-bytes" };
  }

  store(edit: Edit, onOutcome: (outcome: EditOutcome) => void): void {
    this.storeAll([{ edit, onOutcome }]);
  }

  /** Stores edits with one command, so that none is stored without those before it. Those behind a refused one get no outcome. */
  storeAll(edits: readonly Submitted[]): void {
    const accepted: Submitted[] = [];
    try {
      for (const { edit, onOutcome } of edits) {
        const finish = (outcome: EditOutcome): void => {
          this.count(outcome.type);
          onOutcome(outcome);
        };
        const refusal = this.refusalOf(edit.update.length) ?? this.faultOf(edit);
        if (refusal !== undefined) return finish(refusal);
        this.quota.reserve(edit.update.length);
        accepted.push({ edit, onOutcome: finish });
      }
    } finally {
      if (accepted.length > 0) {
        this.gathered.push(accepted);
        this.submission.at(this.submittedMs + SUBMIT_MS);
      }
    }
  }

  /** A much longer update than the document is not decoded. */
  private mayBeCopy(name: string, update: Uint8Array): boolean {
    const bytes = this.documents.documents.get(name)?.bytes ?? 0;
    return update.length <= SHORT_BYTES + COPY_RATIO * bytes;
  }

  private submit(): void {
    this.submittedMs = this.clock.now();
    let edits: Submitted[] = [];
    let bytes = 0;
    for (const group of this.gathered.splice(0)) {
      const added = bytesOf(group);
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
    let bytes = bytesOf(edits);
    this.calls.execute(command, (outcome) => {
      this.quota.release(bytes);
      // This function is called again if it throws.
      bytes = 0;
      const results = resultsOf(outcome);
      let at = 0;
      // After an error in one of these calls, the rest gets another outcome.
      while (edits.length > 0) {
        const { onOutcome } = edits.shift()!;
        const result = results[at++];
        onOutcome(result === undefined ? UNKNOWN : outcomeOf(result));
      }
    });
  }

  /** Why an edit must not be in the log, where it takes its time and memory on every node, and again after each restart. */
  private faultOf({ name, update }: Edit): EditOutcome | undefined {
    try {
      if (!this.documents.hasRoomFor(name, update)) return { type: "invalid", reason: TOO_LARGE };
      checkCost(this.read(name), update, PASSES);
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

function outcomeOf(result: EditResult): EditOutcome {
  if (result.type === "done") return { type: "stored", isWaiting: result.isWaiting };
  return { type: result.reason === "malformed" ? "invalid" : "refused", reason: result.text };
}

function resultsOf(outcome: Outcome<DocumentResult>): readonly EditResult[] {
  return outcome.type === "done" && outcome.result.type === "edits" ? outcome.result.results : [];
}
