/**
 * Events for observers, computed as plain data at the end of a transaction, before deleted content is freed.
 *
 * A delta describes the change of a list in Quill's format. Unchanged blocks are skipped, so the cost of an event
 * depends on the change and not on the document.
 */

import { sameValue, type Value } from "../wire/any.ts";
import { assign, sameAttributes } from "./attributes.ts";
import { type BlockIndex } from "./block-index.ts";
import { type Branch, type Sequence, TEXT, XML_TEXT } from "./branch.ts";
import { NONE, type Mark, UNCOUNTED } from "./items.ts";
import { STRING, type Subdocument, TYPE, valueAt } from "./content.ts";
import { type Doc, type Tracker } from "./doc.ts";
import { Listeners } from "./listeners.ts";
import { type Attributes, recordOf } from "../types/formatting.ts";
import { Nested } from "../types/nested.ts";
import { type Store } from "./store.ts";

export type DeltaItem = Value | Nested | Subdocument;

/** One step of a delta. Text inserts strings and single embeds; lists insert arrays of items. */
export type DeltaStep =
  | { readonly retain: number; readonly attributes?: Attributes }
  | { readonly delete: number }
  | { readonly insert: string | DeltaItem | readonly DeltaItem[]; readonly attributes?: Attributes };

export type Delta = readonly DeltaStep[];

export interface KeyChange {
  readonly action: "add" | "update" | "delete";
  readonly oldValue: DeltaItem;
}

export interface ChangeEvent {
  /** The shared type that changed. */
  readonly target: Nested;
  /** The keys and positions that lead from the observed type to `target`. */
  readonly path: readonly (string | number)[];
  readonly delta: Delta;
  readonly keys: ReadonlyMap<string, KeyChange>;
  /** The origin of the transaction. */
  readonly origin: unknown;
  readonly isLocal: boolean;
}

/**
 * The observers of a branch. `own` hears of changes to the branch itself, and `deep` also of changes to types nested in
 * it.
 */
export interface Watchers {
  readonly own: Listeners<[event: ChangeEvent]>;
  readonly deep: Listeners<[events: readonly ChangeEvent[]]>;
}

const watchersOf = new WeakMap<Branch, Watchers>();

/**
 * Subscribes to the events of `branch`, and returns a function that ends the subscription. A document computes events
 * only while it has subscribers.
 */
export function watch(doc: Doc, branch: Branch, subscribe: (watchers: Watchers) => () => void): () => void {
  let announcer = announcers.get(doc);
  if (announcer === undefined) announcers.set(doc, (announcer = new Announcer(doc)));
  const events = announcer;
  const watchers = watchersOf.get(branch) ?? { own: new Listeners(), deep: new Listeners() };
  watchersOf.set(branch, watchers);
  const end = subscribe(watchers);
  events.count(1);
  let isOn = true;
  return () => {
    if (isOn) events.count(-1);
    isOn = false;
    end();
  };
}

const announcers = new WeakMap<Doc, Announcer>();

/** Computes the events of a document, if there are observers. */
class Announcer implements Tracker {
  private readonly doc: Doc;
  private listeners = 0;
  private stop: (() => void) | null = null;

  constructor(doc: Doc) {
    this.doc = doc;
  }

  count(change: 1 | -1): void {
    this.listeners += change;
    if (this.listeners > 0) this.stop ??= this.doc.track(this);
    else {
      this.stop?.();
      this.stop = null;
    }
  }

  onTransaction(origin: unknown, isLocal: boolean): void {
    const { store } = this.doc;
    const changed = new Set<Branch>();
    for (const { branch } of store.changes.sequences) {
      if (isOld(store, branch)) changed.add(branch);
    }
    const deep = new Map<Watchers, [Branch, ChangeEvent][]>();
    for (const branch of changed) {
      const above = watchersAbove(store, branch);
      const own = watchersOf.get(branch)?.own;
      if (above.length === 0 && (own === undefined || own.size === 0)) continue;
      const event = this.eventOf(branch, origin, isLocal);
      if (event.delta.length === 0 && event.keys.size === 0) continue;
      if (own !== undefined) this.doc.later(own.calls(event));
      for (const [watcher, from] of above) {
        const events = deep.get(watcher) ?? [];
        events.push([branch, { ...event, path: pathBetween(store, from, branch) }]);
        deep.set(watcher, events);
      }
    }
    for (const [{ deep: listeners }, entries] of deep) {
      const events = entries.map(([, event]) => event);
      events.sort((a, b) => a.path.length - b.path.length);
      this.doc.later(listeners.calls(events));
    }
  }

  private eventOf(branch: Branch, origin: unknown, isLocal: boolean): ChangeEvent {
    const { doc } = this;
    const { store } = doc;
    const { children, keys } = branch;
    const isText = branch.kind === TEXT || branch.kind === XML_TEXT;
    const hasList = children !== null && children.stamp === store.changes.stamp;
    const changes = new Map<string, KeyChange>();
    for (const [key, list] of keys ?? []) {
      const change = list.stamp === store.changes.stamp ? keyChange(doc, list) : null;
      if (change !== null) changes.set(key, change);
    }
    const delta = hasList ? new DeltaMaker(doc, isText).of(children) : [];
    return { target: new Nested(doc, branch), path: [], delta, keys: changes, origin, isLocal };
  }
}

/** Whether the branch existed before the transaction and still exists. Only such a branch gets an event. */
function isOld(store: Store, branch: Branch): boolean {
  const { item } = branch;
  if (item === NONE) return true;
  return !store.isDeleted(item) && !isNew(store, item);
}

function isNew(store: Store, item: number): boolean {
  return store.clock[item]! >= store.changes.firstNew(store.logs[store.client[item]!]!);
}

function isErasedNow(store: Store, item: number): boolean {
  const log = store.logs[store.client[item]!]!;
  return store.isDeleted(item) && store.changes.hasErased(log, store.clock[item]!);
}

function watchersAbove(store: Store, branch: Branch): [Watchers, Branch][] {
  const found: [Watchers, Branch][] = [];
  for (let at = branch; ; at = store.sequenceOf(at.item).branch) {
    const watchers = watchersOf.get(at);
    if (watchers !== undefined && watchers.deep.size > 0) found.push([watchers, at]);
    if (at.item === NONE) return found;
  }
}

function pathBetween(store: Store, from: Branch, to: Branch): (string | number)[] {
  const path: (string | number)[] = [];
  for (let at = to; at !== from; at = store.sequenceOf(at.item).branch) {
    path.push(store.sequenceOf(at.item).key ?? store.positionOf(at.item));
  }
  return path.toReversed();
}

function keyChange(doc: Doc, list: Sequence): KeyChange | null {
  const { store } = doc;
  const { last } = list;
  let former = last;
  while (former !== NONE && isNew(store, former)) former = store.prev[former]!;
  const existed = former !== NONE && (!store.isDeleted(former) || isErasedNow(store, former));
  const oldValue = existed ? outputOf(doc, former, store.length[former]! - 1) : undefined;
  const exists = last !== NONE && !store.isDeleted(last);
  if (exists && last === former) return null;
  if (exists) return { action: existed ? "update" : "add", oldValue };
  return existed ? { action: "delete", oldValue } : null;
}

/** The visible value of a unit of an item. */
export function outputOf(doc: Doc, item: number, offset: number): DeltaItem {
  const { store } = doc;
  const value = valueAt(store.kind(item), store.content[item]!, offset);
  return store.kind(item) === TYPE ? new Nested(doc, value as Branch) : (value as DeltaItem);
}

/** Builds the delta of one list. */
class DeltaMaker {
  private readonly doc: Doc;
  private readonly isText: boolean;
  private readonly steps: DeltaStep[] = [];
  private retain = 0;
  private erased = 0;
  private text = "";
  private items: DeltaItem[] = [];
  /**
   * The attributes at the current position, as they were before the transaction (`former`) and as they are after it
   * (`now`).
   */
  private former = new Map<string, Value>();
  private now = new Map<string, Value>();

  constructor(doc: Doc, isText: boolean) {
    this.doc = doc;
    this.isText = isText;
  }

  of(list: Sequence): Delta {
    if (list.index === null) this.passAll(list.first, NONE);
    else this.passBlocks(list, list.index);
    this.flush();
    // A final step that only retains is omitted.
    const last = this.steps.at(-1);
    if (last !== undefined && "retain" in last && last.attributes === undefined) this.steps.pop();
    return this.steps;
  }

  /**
   * Walks a list by its index. It skips unchanged blocks, unless a formatting change that began earlier still affects
   * them.
   */
  private passBlocks(list: Sequence, index: BlockIndex): void {
    const { store } = this.doc;
    let hasSkipped = false;
    for (let place = 0; place < index.blocks; place++) {
      const units = index.unchangedUnits(place, store.changes.stamp);
      if (units !== NONE && sameAttributes(this.former, this.now)) {
        if (units > 0) this.keep(units);
        hasSkipped = true;
        continue;
      }
      if (hasSkipped && list.marks > 0) {
        // After skipping unchanged blocks, reload the attributes from the index. The old and the new attributes are
        // equal here, since blocks are skipped only in that case.
        this.now = new Map(index.attributesAt(store, place));
        this.former = new Map(this.now);
      }
      hasSkipped = false;
      this.passAll(index.firstAt(place), index.firstAt(place + 1));
    }
  }

  private passAll(start: number, end: number): void {
    for (let item = start; item !== end; item = this.doc.store.next[item]!) this.pass(item);
  }

  private pass(item: number): void {
    const { store } = this.doc;
    const log = store.logs[store.client[item]!]!;
    const old = Math.max(0, Math.min(store.length[item]!, store.changes.firstNew(log) - store.clock[item]!));
    const length = store.length[item]!;
    if (store.isMark(item)) return this.passMark(item, old > 0);
    if ((store.flags[item]! & UNCOUNTED) !== 0) return;
    if (store.isDeleted(item)) {
      if (old > 0 && store.changes.hasErased(log, store.clock[item]!)) this.remove(old);
      return;
    }
    if (old > 0) this.keep(old);
    if (old < length) this.insert(item, old, length);
  }

  private passMark(item: number, isOld: boolean): void {
    const { store } = this.doc;
    const isLive = !store.isDeleted(item);
    const wasLive = isOld && (isLive || isErasedNow(store, item));
    if (!isLive && !wasLive) return;
    this.flush();
    const mark = store.content[item] as Mark;
    if (isLive) assign(this.now, mark);
    if (wasLive) assign(this.former, mark);
  }

  private keep(units: number): void {
    if (this.retain === 0) this.flush();
    this.retain += units;
  }

  private remove(units: number): void {
    if (this.erased === 0) this.flush();
    this.erased += units;
  }

  private insert(item: number, from: number, to: number): void {
    const { store } = this.doc;
    const isRun = this.isText ? this.text !== "" : this.items.length > 0;
    if (!isRun) this.flush();
    if (this.isText && store.kind(item) === STRING) {
      this.text += (store.content[item] as string).slice(from, to);
      return;
    }
    if (this.isText) this.flush();
    for (let i = from; i < to; i++) {
      const value = outputOf(this.doc, item, i);
      if (this.isText) this.push({ insert: value });
      else this.items.push(value);
    }
  }

  private flush(): void {
    if (this.retain > 0) {
      const attributes = this.difference();
      this.join(attributes === undefined ? { retain: this.retain } : { retain: this.retain, attributes });
    }
    if (this.erased > 0) this.join({ delete: this.erased });
    if (this.text !== "") this.push({ insert: this.text });
    if (this.items.length > 0) this.steps.push({ insert: this.items });
    this.retain = 0;
    this.erased = 0;
    this.text = "";
    if (this.items.length > 0) this.items = [];
  }

  /** Adds a retain or delete step, and merges it into the previous step if that has the same effect. */
  private join(
    step: { readonly retain: number; readonly attributes?: Attributes } | { readonly delete: number },
  ): void {
    const last = this.steps.at(-1);
    if (last !== undefined && "retain" in last && "retain" in step) {
      if (sameValue(last.attributes, step.attributes)) {
        this.steps[this.steps.length - 1] = { ...step, retain: last.retain + step.retain };
        return;
      }
    } else if (last !== undefined && "delete" in last && "delete" in step) {
      this.steps[this.steps.length - 1] = { delete: last.delete + step.delete };
      return;
    }
    this.steps.push(step);
  }

  private push(step: { readonly insert: string | DeltaItem }): void {
    const attributes = recordOf(this.now);
    const last = this.steps.at(-1);
    if (last !== undefined && "insert" in last && typeof last.insert === "string") {
      if (typeof step.insert === "string" && sameValue(last.attributes, attributes)) {
        this.steps[this.steps.length - 1] = { ...last, insert: last.insert + step.insert };
        return;
      }
    }
    this.steps.push(attributes === undefined ? step : { ...step, attributes });
  }

  /**
   * Returns how the transaction changed the attributes at the current position. A removed attribute has the value null.
   */
  private difference(): Attributes | undefined {
    if (this.now.size === 0 && this.former.size === 0) return undefined;
    const changed = new Map<string, Value>();
    for (const [key, value] of this.now) {
      if (!sameValue(this.former.get(key), value)) changed.set(key, value);
    }
    for (const key of this.former.keys()) if (!this.now.has(key)) changed.set(key, null);
    return recordOf(changed);
  }
}
