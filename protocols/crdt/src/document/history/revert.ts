/**
 * Gives a document the content of an earlier state by editing only what differs. Everything else keeps its ids, so
 * concurrent edits and cursors in it keep their places.
 *
 * Each list is aligned with its earlier state in three passes, each within the gaps that the one before has left: by
 * ids, by content, and by shape. The last two find copies, which an undo or an earlier revert has inserted with new
 * ids. Format marks are aligned like other content.
 */

import { type Branch, type Sequence } from "../core/branch.ts";
import { NONE } from "../core/items.ts";
import {
  type Content,
  copyOf,
  headOf,
  isDivisible,
  lengthOf,
  STRING,
  tailOf,
  TYPE,
} from "../core/content.ts";
import { type Doc } from "../core/doc.ts";
import { compose, erase, integrate } from "../core/integrate.ts";
import { type Store } from "../core/store.ts";
import { commonSubsequence } from "./common-subsequence.ts";
import {
  addToRuns,
  commonEnds,
  contentHash,
  liveItems,
  type Run,
  runsOf,
  sameRun,
  shapeHash,
} from "./runs.ts";

/**
 * Edits `doc`, in one transaction, so that all roots have the content that they have in `past`, an earlier copy of it.
 *
 * @example
 * const doc = new Doc({ client: 1, collects: false });
 * const version = snapshotOf(doc);
 * doc.root("body", SharedText).insert(0, "draft");
 * revert(doc, docAt(doc, version, 2));
 * doc.root("body", SharedText).toString(); // ""
 */
export function revert(doc: Doc, past: Doc): void {
  doc.transact(() => {
    const types: Pair[] = [...new Set([...doc.rootNames(), ...past.rootNames()])].map((name) => {
      return [doc.store.root(name), past.store.roots.get(name)];
    });
    // The loop also visits the pairs that it appends. Remote replicas determine the depth, so it does not recurse.
    for (const [branch, former] of types) {
      const editor = (list: Sequence): ListEditor => new ListEditor(doc, past.store, list, types);
      if ((branch.children ?? former?.children ?? null) !== null) {
        editor(doc.store.children(branch)).revertChildren(former?.children);
      }
      for (const key of new Set([...(branch.keys?.keys() ?? []), ...keysWithValues(former)])) {
        editor(doc.store.keyed(branch, key)).revertValue(former?.keys?.get(key));
      }
    }
  });
}

/** A shared type, and the one in the earlier state with the content that it must get. */
type Pair = readonly [branch: Branch, former: Branch | undefined];

const PASSES = [contentHash, shapeHash] as const;

/** Edits one list from left to right. */
class ListEditor {
  private readonly doc: Doc;
  private readonly store: Store;
  private readonly past: Store;
  private readonly list: Sequence;
  /** Receives the shared types that the list has afterwards. */
  private readonly types: Pair[];
  /** The item after which content is inserted. */
  private left = NONE;

  constructor(doc: Doc, past: Store, list: Sequence, types: Pair[]) {
    this.doc = doc;
    this.store = doc.store;
    this.past = past;
    this.list = list;
    this.types = types;
  }

  revertValue(former: Sequence | undefined): void {
    const { store, past, list } = this;
    const [present] = runsOf(store, liveItems(store, list));
    const [wanted] = runsOf(past, liveItems(past, former));
    this.left = list.last;
    this.replace(present, wanted);
  }

  revertChildren(former: Sequence | null | undefined): void {
    const { store, past } = this;
    const parts = liveItems(past, former).map((item) => [item, this.survivorsOf(item)] as const);
    const present = liveItems(store, this.list);
    let next = 0;
    const missing: Run[] = [];
    for (const [item, survivors] of parts) {
      const slice = (from: number, to: number): Content =>
        sliceOf(past.kind(item), past.content[item]!, from, to);
      let done = 0;
      for (const survivor of survivors) {
        const start = store.clock[survivor]! - past.clock[item]!;
        const end = start + store.length[survivor]!;
        // A peer that splits a surrogate pair changes the text of both halves.
        if (past.kind(item) === STRING && store.content[survivor] !== slice(start, end)) continue;
        if (start > done) addToRuns(missing, past, item, slice(done, start));
        const at = present.indexOf(survivor, next);
        this.align(runsOf(store, present.slice(next, at)), missing.splice(0), 0);
        this.keep(survivor, past.content[item]!);
        [next, done] = [at + 1, end];
      }
      if (done < past.length[item]!) addToRuns(missing, past, item, slice(done, Infinity));
    }
    this.align(runsOf(store, present.slice(next)), missing, 0);
  }

  /** The items of the list that have ids of an earlier item, and are not deleted. */
  private survivorsOf(former: number): readonly number[] {
    const { store, past, list } = this;
    const { client, clock, length } = past.spanOf(former);
    const log = store.knownLog(past.logs[client]!.id);
    if (log === undefined || log.next < clock + length) return [];
    const items = store.itemsIn({ client: log.index, clock, length });
    return items.filter((item) => !store.isDeleted(item) && store.list[item] === list.id);
  }

  /** Turns the runs in a gap into the wanted ones. */
  private align(present: readonly Run[], wanted: readonly Run[], pass: number): void {
    const hash = PASSES[pass];
    if (hash === undefined || present.length === 0 || wanted.length === 0) {
      for (const run of wanted) this.replace(undefined, run);
      for (const run of present) this.replace(run, undefined);
      return;
    }
    const matches = commonSubsequence(
      present.map((run) => hash(this.store, run)),
      wanted.map((run) => hash(this.past, run)),
    );
    let [nextPresent, nextWanted] = [0, 0];
    for (const [i, j] of matches) {
      this.align(present.slice(nextPresent, i), wanted.slice(nextWanted, j), pass + 1);
      const [one, other] = [present[i]!, wanted[j]!];
      if (one.kind === other.kind && isDivisible(one.kind)) this.replaceMiddle(one, other);
      else this.replace(one, other);
      [nextPresent, nextWanted] = [i + 1, j + 1];
    }
    this.align(present.slice(nextPresent), wanted.slice(nextWanted), pass + 1);
  }

  private replace(present: Run | undefined, wanted: Run | undefined): void {
    if (present !== undefined && wanted !== undefined && sameRun(present, wanted)) {
      return this.keep(present.items.at(-1)!, wanted.content);
    }
    for (const item of present?.items ?? []) erase(this.store, item);
    if (wanted !== undefined) this.insert(wanted.kind, wanted.content);
  }

  /** Replaces characters or values, except those that both runs have at their start and end. */
  private replaceMiddle(present: Run, wanted: Run): void {
    const { kind, content } = wanted;
    const [start, end] = commonEnds(present, wanted);
    const rest = present.items.toReversed();
    this.left = this.take(rest, start).at(-1) ?? this.left;
    const surplus = this.take(rest, lengthOf(kind, present.content) - start - end);
    for (const item of surplus) erase(this.store, item);
    const until = lengthOf(kind, content) - end;
    if (until > start) this.insert(kind, sliceOf(kind, content, start, until));
    this.left = rest[0] ?? this.left;
  }

  /** Takes items with this many units from the top of a stack. */
  private take(stack: number[], units: number): readonly number[] {
    const { store } = this;
    const taken: number[] = [];
    for (let left = units; left > 0;) {
      const item = stack.pop()!;
      if (store.length[item]! > left) stack.push(store.split(item, left));
      left -= store.length[item]!;
      taken.push(item);
    }
    return taken;
  }

  private insert(kind: number, content: Content): void {
    const { doc, store, list, left } = this;
    const right = left === NONE ? list.first : store.next[left]!;
    const length = lengthOf(kind, content);
    const item = compose(store, doc.log, kind, copyOf(kind, content), length, left, right);
    integrate(store, list, item, left, right);
    this.keep(item, content);
  }

  private keep(item: number, former: Content): void {
    const { store } = this;
    if (store.kind(item) === TYPE)
      this.types.push([store.content[item] as Branch, former as Branch]);
    this.left = item;
  }
}

function keysWithValues(branch: Branch | undefined): readonly string[] {
  return [...(branch?.keys ?? [])].filter(([, list]) => list.length > 0).map(([key]) => key);
}

function sliceOf(kind: number, content: Content, from: number, to: number): Content {
  return tailOf(kind, headOf(kind, content, to), from);
}
