/**
 * Catching up by version: works out what a replica with a given version lacks.
 *
 * The result is an ordinary delta. Its causal context has every dot (id of an edit) that is newer than that version,
 * plus the older dots that have been removed or amended since. Its store holds only those of these dots that are still
 * live. So when the receiver merges the delta, it removes the context's other dots, and leaves alone all dots outside
 * the context.
 *
 * The log of recent changes (`causal/change-log.ts`) says which dots those are and where they lie, so neither side
 * looks at anything else. Only for a version that the log does not reach back to, the sender searches its state, and so
 * does the receiver.
 */

import { type VersionVector } from "@quorate/clocks";

import { LOG_SIZE, type Paths } from "./causal/change-log.ts";
import { CausalContext } from "./causal/context.ts";
import { pack, type PackedDot } from "./causal/dots.ts";
import { type State, Touched } from "./causal/state.ts";
import { type Key, Leaf, type Store } from "./causal/stores.ts";
import { type Outgoing, type Incoming } from "./codec.ts";
import { type AnyType } from "./types/type.ts";

export function changesSince(type: AnyType, state: State, version: VersionVector): Outgoing {
  const after = version.meet(state.version);
  const known = new CausalContext();
  for (const [i, actor] of after.actors.entries()) {
    known.addRange(state.indexes.get(actor)!, 1, after.counters[i]!);
  }
  // An empty replica needs the whole state anyway, and has no use for the keys of what was removed.
  const missed = after.size === 0 ? undefined : state.log.since(known);
  const omitted =
    missed === undefined
      ? unchangedDots(type, state.root, known)
      : known.minus(setOf(missed.flatMap(({ removed }) => removed)));
  const context = state.context.minus(omitted);
  const touched = missed === undefined ? pathsTo(context, state.root) : new Touched();
  for (const { paths } of missed ?? []) touched.add(paths);
  // This call may come from within `mutate`, whose change is not in the log yet.
  touched.add(state.paths);
  return { context, merged: state.merged.minus(known), written: state, after, touched };
}

/**
 * Logs a state or a delta that is about to be merged, so that this replica can pass it on to replicas that catch up.
 */
export function recordMerge({ log }: State, { context, merged, unchanged, store: root }: Incoming): void {
  const causes = merged.indexes().map((index) => pack(index, merged.highest(index)));
  if (context.size > LOG_SIZE / 2) return log.forget(causes);
  const removed: PackedDot[] = [];
  for (const index of context.indexes()) {
    context.eachRange(index, (from, to) => {
      for (let counter = from; counter <= to; counter++) {
        if (!unchanged.has(pack(index, counter))) removed.push(pack(index, counter));
      }
    });
  }
  // The bytes do not say which path a removed dot had, so all of them count if there is one.
  const hasRemovals = removed.length > 0;
  const paths: Paths = [];
  const visit = (store: Store, keys: readonly Key[]): void => {
    if (store instanceof Leaf) {
      if (hasRemovals || store.dots.length > 0) paths.push(...keys, false);
      return;
    }
    if (hasRemovals && store.whole) paths.push(...keys, true);
    store.children.forEach((child, key) => visit(child, [...keys, key]));
  };
  visit(root, []);
  // Copy the arrays, because one that has grown by `push` takes several times the memory.
  log.record({ causes, removed: removed.slice(), paths: paths.slice() });
}

/**
 * Lets several updates share one search for the dots that they remove. A catch-up that was made without the log does
 * not say where those dots are (see `pathsTo`), so joining it would visit the whole state. This function collects them
 * in `removed` instead, and the caller must purge them after its last join. The delay is safe because a removed dot
 * never returns.
 */
export function deferSearch(incoming: Incoming, removed: CausalContext): void {
  const { store: root, context } = incoming;
  // A delta that names the places of its removals needs no such search.
  if (root instanceof Leaf || !root.whole) return;
  const live: PackedDot[] = [];
  const visit = (store: Store): void => {
    if (store instanceof Leaf) return store.dots.forEach((dot) => live.push(dot));
    store.whole = false;
    store.children.forEach(visit);
  };
  visit(root);
  removed.merge(context.minus(setOf(live)));
}

/**
 * Returns the dots in `known` that are still live, and whose items have not been amended since they were first sent.
 */
function unchangedDots(rootType: AnyType, root: Store, known: CausalContext): CausalContext {
  const dots: PackedDot[] = [];
  const visit = (type: AnyType, store: Store): void => {
    if (!(store instanceof Leaf)) return store.children.forEach((child, key) => visit(type.child(key), child));
    for (const [i, dot] of store.dots.entries()) {
      if (known.has(dot) && type.isAmended?.(store.items[i]) !== true) dots.push(dot);
    }
  };
  visit(rootType, root);
  return setOf(dots);
}

function setOf(dots: readonly PackedDot[]): CausalContext {
  const context = new CausalContext();
  // A context adds dots fastest in ascending order.
  for (const dot of Float64Array.from(dots).toSorted()) context.add(dot);
  return context;
}

/**
 * Returns the paths to the live dots of `context`. If the context also has removed dots, their paths are no longer
 * known. In that case the nodes on the returned paths are marked as `whole`, which makes the receiver search all of
 * their children for the removed dots.
 */
function pathsTo(context: CausalContext, root: Store): Touched {
  const found: Touched[] = [];
  let removed = context.size;
  const visit = (store: Store): Touched | undefined => {
    let touched: Touched | undefined;
    if (store instanceof Leaf) {
      const before = removed;
      for (const dot of store.dots) if (context.has(dot)) removed -= 1;
      return removed < before ? new Touched() : undefined;
    }
    for (const [key, child] of store.children) {
      // Every dot has been found, so the rest of the state has nothing to send.
      if (removed === 0) break;
      const below = visit(child);
      if (below === undefined) continue;
      if (touched === undefined) found.push((touched = new Touched()));
      (touched.children ??= new Map()).set(key, below);
    }
    return touched;
  };
  const paths = visit(root) ?? new Touched();
  for (const touched of [paths, ...found]) touched.whole = removed > 0;
  return paths;
}
