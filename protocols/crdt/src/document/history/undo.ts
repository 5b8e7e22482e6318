/**
 * Undo and redo of local changes. Other replicas' changes are left alone.
 *
 * With a single user, undo walks back through the document's earlier states. Each undo step records the ids that it
 * inserted and deleted and the attributes that it changed, and `reversal.ts` reverts it. That reversal is recorded as a
 * step too, for redo. Deleted content is kept as long as a step may restore it (see `core/retention.ts`).
 */

import { checkFunction, checkOptionNames, checkWholeNumber, type OptionNames } from "@quorate/kernel";

import type { Branch } from "../core/branch.ts";
import { NONE, KEPT } from "../core/items.ts";
import { addRange, type Ranges, sortRanges, type Span, without } from "../core/changes.ts";
import { GC, TOMBSTONE } from "../core/content.ts";
import { type Doc, type Tracker } from "../core/doc.ts";
import { release } from "../core/retention.ts";
import type { ClientLog } from "../core/client-log.ts";
import { type SharedType } from "../types/view.ts";
import { Reversal } from "./reversal.ts";
import { extendStep, holds, restorable, restores, spansOf, type Step, stepOf } from "./step.ts";

export interface UndoOptions {
  /** Only changes to these shared types, or to types nested in them, are undone. Default: the whole document. */
  readonly scope?: readonly SharedType[];
  /** Only local changes with one of these transaction origins are undone. Default: changes without an origin (null). */
  readonly origins?: readonly unknown[];
  /**
   * Returns the current time in milliseconds, so that changes within `mergeMs` can form one step. Without it, each
   * change is its own step.
   */
  readonly now?: () => number;
  /**
   * A change that follows the previous one within this many milliseconds joins its undo step. Requires `now`. Default:
   * 500.
   */
  readonly mergeMs?: number;
  /**
   * Maximum number of steps that can be undone. Content that only older steps have deleted is freed. Default: no limit.
   */
  readonly maxSteps?: number;
}

const UNDO_OPTIONS: OptionNames<UndoOptions> = { scope: true, origins: true, now: true, mergeMs: true, maxSteps: true };

/**
 * Undo restores a deleted shared type as a copy, but other replicas may still write into the original. Their changes
 * are forwarded to the copy, in transactions with this origin.
 */
const FORWARDED = "undo";

/** All undo managers of each document. Deleted content is freed only when none of them needs it. */
const managers = new WeakMap<Doc, Set<UndoManager>>();

/**
 * Undoes and redoes the edits of one user, and keeps those of others.
 *
 * @example
 * const doc = new Doc({ client: 1 });
 * const text = doc.root("body", SharedText);
 * const history = new UndoManager(doc);
 * text.insert(0, "typo");
 * history.undo();
 * text.toString(); // ""
 */
export class UndoManager implements Tracker {
  private readonly doc: Doc;
  private readonly scope: ReadonlySet<Branch> | null;
  private readonly origins: Set<unknown>;
  private readonly now: (() => number) | null;
  private readonly mergeMs: number;
  private readonly maxSteps: number;
  private undos: Step[] = [];
  private redos: Step[] = [];
  private mode: "capture" | "undo" | "redo" = "capture";
  private lastAt = -Infinity;
  /** The ids of the copies that undo has made of content written by other replicas. */
  private readonly foreignCopies: Ranges = new Map();
  /**
   * The ids of deleted shared types that undo has replaced by copies. Other replicas may still write into the old
   * types.
   */
  private replaced: Ranges = new Map();
  private readonly stop: () => void;

  constructor(doc: Doc, options: UndoOptions = {}) {
    checkOptionNames(options, UNDO_OPTIONS);
    if (options.mergeMs !== undefined && options.now === undefined) {
      throw new TypeError("mergeMs needs the now option, such as Date.now, because a document has no clock");
    }
    if (options.now !== undefined) checkFunction("now", options.now);
    for (const name of ["mergeMs", "maxSteps"] as const) {
      if (options[name] !== Infinity) checkWholeNumber(name, options[name], 0);
    }
    for (const name of ["scope", "origins"] as const) {
      if (!Array.isArray(options[name] ?? [])) throw new TypeError(`${name} must be an array`);
    }
    this.doc = doc;
    this.scope = options.scope === undefined ? null : new Set(options.scope.map((v) => v.branch));
    this.origins = new Set(options.origins ?? [null]);
    this.origins.add(this);
    this.now = options.now ?? null;
    this.mergeMs = options.mergeMs ?? 500;
    this.maxSteps = options.maxSteps ?? Infinity;
    const others = managers.get(doc) ?? new Set();
    managers.set(doc, others.add(this));
    this.stop = doc.track(this);
  }

  get canUndo(): boolean {
    return this.undos.length > 0;
  }

  get canRedo(): boolean {
    return this.redos.length > 0;
  }

  /** Ends the current step: the next change begins a new one. */
  cut(): void {
    this.lastAt = -Infinity;
  }

  /** Reverts the last step that still has an effect. Returns false if there is none. */
  undo(): boolean {
    return this.pop("undo");
  }

  /** Reverts the last undo. Returns false if there is none. */
  redo(): boolean {
    return this.pop("redo");
  }

  /** Removes all steps, and frees the deleted content that was kept for them. */
  clear(): void {
    const { replaced } = this;
    const steps = [...this.undos, ...this.redos];
    this.undos = [];
    this.redos = [];
    this.replaced = new Map();
    this.doc.begin(this);
    try {
      this.release(steps);
      this.releaseSpans([...replaced].flatMap(([log, ranges]) => spansOf(log, ranges)));
    } finally {
      this.doc.end();
    }
  }

  /** Stops tracking changes, and frees the deleted content that was kept for undo. */
  close(): void {
    managers.get(this.doc)!.delete(this);
    this.stop();
    this.clear();
  }

  onTransaction(origin: unknown, isLocal: boolean): void {
    const { store } = this.doc;
    const { changes } = store;
    if (changes.hasApplied) this.adopt();
    if (!isLocal || !this.origins.has(origin)) return;
    if (!changes.sequences.some(({ branch }) => this.covers(branch))) return;
    const at = this.now === null ? 0 : this.now();
    const step = stepOf(changes);
    const stack = this.mode === "undo" ? this.redos : this.undos;
    if (this.mode === "capture") {
      const { redos } = this;
      this.redos = [];
      this.release(redos);
    }
    const last = stack.at(-1);
    const isNear = this.now !== null && at - this.lastAt < this.mergeMs;
    this.lastAt = this.mode === "capture" ? at : -Infinity;
    if (this.mode === "capture" && last !== undefined && isNear) extendStep(last, step);
    else stack.push(step);
    for (const span of restorable(step)) this.keep(span, stack.at(-1)!);
    if (this.undos.length > this.maxSteps) this.release([this.undos.shift()!]);
  }

  /** Flags deleted content as `KEPT` so that undo can restore it, unless the same step had inserted it. */
  private keep(span: Span, step: Step): void {
    const { collects, store } = this.doc;
    if (!collects) return;
    for (const item of store.itemsIn(span)) {
      const log = store.logs[store.client[item]!]!;
      if (!restores(step, log, store.clock[item]!)) continue;
      if (this.covers(store.sequenceOf(item).branch)) store.flags[item]! |= KEPT;
    }
  }

  /**
   * Handles content that other replicas insert into a shared type after this replica has deleted the type. If an undo
   * step can restore the type, the content is added to that step, so that undo restores it too. That does not apply to
   * content that its author deletes again. If undo has already restored the type as a copy, the content is forwarded to
   * the copy.
   */
  private adopt(): void {
    const { store } = this.doc;
    const { written, erasedAgain } = store.changes;
    const late: Span[] = [];
    for (const log of written) {
      for (let at = store.at(log, log.before); at < log.count; at++) {
        const item = log.items[at]!;
        const kind = store.kind(item);
        if (!store.isDeleted(item) || kind === GC || kind === TOMBSTONE) continue;
        const step = this.restoringParentOf(item);
        const { client, clock, length } = store.spanOf(item);
        if (step !== undefined) {
          addRange(step.deleted, log, clock, length);
          sortRanges(step.deleted.get(log)!);
        } else if (this.isReplaced(store.sequenceOf(item).branch.item)) {
          late.push({ client, clock, length });
        } else continue;
        if (this.doc.collects) store.flags[item]! |= KEPT;
      }
    }
    if (late.length > 0) this.doc.later([() => this.forward(late)]);
    if (erasedAgain.length > 0) this.onErasedAgain(erasedAgain);
  }

  private isReplaced(type: number): boolean {
    if (type === NONE || this.replaced.size === 0) return false;
    const { client, clock } = this.doc.store.spanOf(type);
    return holds(this.replaced, this.doc.store.logs[client]!, clock);
  }

  /**
   * Copies content that other replicas wrote into a deleted shared type to the copy that undo has made of that type.
   */
  private forward(late: readonly Span[]): void {
    const { doc } = this;
    const deleted: Ranges = new Map();
    for (const { client, clock, length } of late) {
      addRange(deleted, doc.store.logs[client]!, clock, length);
    }
    for (const ranges of deleted.values()) sortRanges(ranges);
    const step = { inserted: new Map(), deleted, formattings: [], deletedTexts: [] };
    doc.transact(() => this.run(step, true), FORWARDED);
  }

  /** Returns the undo or redo step that can restore the deleted shared type which contains this item. */
  private restoringParentOf(item: number): Step | undefined {
    const { store } = this.doc;
    const parent = store.sequenceOf(item).branch.item;
    if (parent === NONE || !store.isDeleted(parent)) return undefined;
    if (this.doc.collects && (store.flags[parent]! & KEPT) === 0) return undefined;
    const log = store.logs[store.client[parent]!]!;
    const clock = store.clock[parent]!;
    return [...this.undos, ...this.redos].find((step) => restores(step, log, clock));
  }

  /**
   * Called when a remote update deletes content that is already deleted and is being kept for undo. If the update
   * deletes the whole shared type around that content, nothing changes. Otherwise another user has deleted this very
   * content on purpose, so undo must no longer restore it.
   */
  onErasedAgain(spans: readonly Span[]): void {
    const { store } = this.doc;
    const items = new Set(spans.flatMap((span) => store.itemsIn(span)));
    for (const item of items) {
      if (items.has(store.sequenceOf(item).branch.item)) continue;
      const step = this.restoringParentOf(item);
      if (step === undefined) continue;
      const { client, clock, length } = store.spanOf(item);
      const log = store.logs[client]!;
      step.deleted.set(log, without(step.deleted.get(log) ?? [], [clock, length]));
      this.releaseSpans([store.spanOf(item)]);
    }
  }

  private release(steps: readonly Step[]): void {
    if (steps.length > 0) this.releaseSpans(steps.flatMap(restorable));
  }

  private releaseSpans(spans: readonly Span[]): void {
    const { store } = this.doc;
    release(store, spans, KEPT, (item) => {
      const log = store.logs[store.client[item]!]!;
      const clock = store.clock[item]!;
      for (const manager of managers.get(this.doc)!) if (manager.needs(log, clock)) return true;
      return false;
    });
  }

  private needs(log: ClientLog, clock: number): boolean {
    const isNeeded = (step: Step): boolean => restores(step, log, clock);
    if (this.undos.some(isNeeded) || this.redos.some(isNeeded)) return true;
    return holds(this.replaced, log, clock);
  }

  private covers(branch: Branch): boolean {
    const { scope } = this;
    if (scope === null) return true;
    const { store } = this.doc;
    for (let at = branch; ; at = store.sequenceOf(at.item).branch) {
      if (scope.has(at)) return true;
      if (at.item === NONE || at.isCollected) return false;
    }
  }

  private pop(mode: "undo" | "redo"): boolean {
    const stack = mode === "undo" ? this.undos : this.redos;
    this.mode = mode;
    try {
      for (let step = stack.pop(); step !== undefined; step = stack.pop()) {
        if (this.revert(step)) return true;
      }
      return false;
    } finally {
      this.mode = "capture";
    }
  }

  private revert(step: Step): boolean {
    this.doc.begin(this);
    try {
      return this.run(step, false);
    } finally {
      this.doc.end();
    }
  }

  private run(step: Step, isLate: boolean): boolean {
    const { doc } = this;
    const reversal = new Reversal(doc, step, (branch) => this.covers(branch), this.foreignCopies, isLate);
    const hasChanged = reversal.run();
    for (const { client, clock, length } of reversal.replacedTypes) {
      addRange(this.replaced, doc.store.logs[client]!, clock, length);
    }
    for (const ranges of this.replaced.values()) sortRanges(ranges);
    this.release([step]);
    return hasChanged;
  }
}
