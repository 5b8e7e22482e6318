/**
 * Reverts a document to the content of an earlier state by editing only what differs. Everything else keeps its ids, so
 * concurrent edits and cursors stay in place.
 *
 * Each list is aligned with its earlier state in three passes: by ids, then by content, then by shape (the kind, name
 * and attributes). Each pass works in the gaps that the previous one left unmatched. The last two find copies that an
 * undo or an earlier revert has inserted under new ids. Format marks are aligned like any other content.
 */

import { type Branch, type Sequence } from "../core/branch.ts";
import { NONE } from "../core/items.ts";
import { type Content, copyOf, headOf, isDivisible, lengthOf, STRING, tailOf, TYPE } from "../core/content.ts";
import { type Doc } from "../core/doc.ts";
import { compose, erase, integrate } from "../core/integrate.ts";
import { type Store } from "../core/store.ts";
import { commonSubsequence } from "./common-subsequence.ts";
import { addToRuns, commonEnds, contentHash, liveItems, type Run, runsOf, sameRun, shapeHash } from "./runs.ts";

/**
 * Edits `doc` in one transaction, so that every root has the content that it has in `past`, usually an earlier state of
 * the same document.
 * @example
 * const doc = new Doc({ client: 1, collects: false });
 * const version = snapshotOf(doc);
 * doc.root("body", SharedText).insert(0, "draft");
 * revert(doc, docAt(doc, version, 2));
 * doc.root("body", SharedText).toString(); // ""
 */
export function revert(doc: Doc, past: Doc): void {
  doc.transact(() => {
    const types: Pair[] = [...new Set([...doc.rootNames(), ...past.rootNames()])].toSorted().map((name) => {
      return [doc.store.root(name), past.store.roots.get(name)];
    });
    // The loop also visits the nested types that it appends to `types`. This avoids recursion, because a remote replica
    // can nest types arbitrarily deep.
    for (const [branch, former] of types) {
      const editor = (list: Sequence): ListEditor => new ListEditor(doc, past.store, list, types);
      if ((branch.children ?? former?.children ?? null) !== null) {
        editor(doc.store.children(branch)).revertChildren(former?.children);
      }
      for (const key of [...new Set([...(branch.keys?.keys() ?? []), ...keysWithValues(former)])].toSorted()) {
        editor(doc.store.keyed(branch, key)).revertValue(former?.keys?.get(key));
      }
    }
  });
}

/** A shared type, and its counterpart in the earlier state, whose content it must get. */
type Pair = readonly [branch: Branch, former: Branch | undefined];

const PASSES = [contentHash, shapeHash] as const;

/** Edits one list from left to right. */
class ListEditor {
  private readonly doc: Doc;
  private readonly store: Store;
  private readonly past: Store;
  private readonly list: Sequence;
  /**
   * The shared types that `revert` has yet to process. This editor appends the nested types that remain in its list.
   */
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
      const slice = (from: number, to: number): Content => sliceOf(past.kind(item), past.content[item]!, from, to);
      let done = 0;
      for (const survivor of survivors) {
        const start = store.clock[survivor]! - past.clock[item]!;
        const end = start + store.length[survivor]!;
        // Treat the earlier item as missing from the present list if its text differs. That happens when a peer has
        // split a surrogate pair.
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

  /** Returns the undeleted items of the list that still carry the ids of `former`, an item of the earlier state. */
  private survivorsOf(former: number): readonly number[] {
    const { store, past, list } = this;
    const { client, clock, length } = past.spanOf(former);
    const log = store.knownLog(past.logs[client]!.id);
    if (log === undefined || log.next < clock + length) return [];
    const items = store.itemsIn({ client: log.index, clock, length });
    return items.filter((item) => !store.isDeleted(item) && store.list[item] === list.id);
  }

  /**
   * Edits a stretch of the list so that its `present` content becomes the `wanted` content. Runs with equal hashes are
   * kept, using the hash function `PASSES[pass]`. The stretches between them are handled by the next pass.
   */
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

  /**
   * Turns one run of characters or values into another by replacing only what lies between their common prefix and
   * suffix.
   */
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

  /** Pops items from the stack until they add up to `units`, splitting the last one if necessary. */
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
    if (store.kind(item) === TYPE) this.types.push([store.content[item] as Branch, former as Branch]);
    this.left = item;
  }
}

function keysWithValues(branch: Branch | undefined): readonly string[] {
  return [...(branch?.keys ?? [])].filter(([, list]) => list.length > 0).map(([key]) => key);
}

function sliceOf(kind: number, content: Content, from: number, to: number): Content {
  return tailOf(kind, headOf(kind, content, to), from);
}
