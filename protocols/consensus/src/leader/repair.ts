/**
 * Repairs log entries that a node's disk has lost (raft-R36, zab-B24; after Alagappan et al. 2018).
 *
 * A lost entry may be committed, so the node cannot simply truncate it. The node fetches the entry from another node,
 * and drops it only after learning that a quorum does not have it. Each engine has its own messages for that.
 */

import type { Context, NodeId, VocabularyOf } from "@quorate/kernel";

import type { Entry, Index, Term } from "../log/entry.ts";
import type { EntryRange, Log } from "../log/log.ts";
import type { LeaderContext } from "./context.ts";

/** Maximum bytes of entries in one answer to a repair request. */
const ANSWER_BYTES = 1 << 20;

/** What this node's log holds at the position of an entry that another node has lost. */
type Lookup =
  /** The entry is compacted. A snapshot that ends at `atLeast` or later covers it. */
  | { readonly type: "compacted"; readonly atLeast: Index }
  /** This node has the entry. `entries` holds it, followed by some later ones. */
  | { readonly type: "known"; readonly entries: readonly Entry[] }
  /** This node has lost the entry, too. */
  | { readonly type: "lost" }
  | { readonly type: "absent" };

export function lookUp(log: Log, index: Index, term: Term): Lookup {
  if (index <= log.base.index) return { type: "compacted", atLeast: log.base.index };
  if (!log.matches(index, term)) return { type: "absent" };
  if (log.lost.has(index)) return { type: "lost" };
  return { type: "known", entries: log.knownFrom(index, ANSWER_BYTES) };
}

/** Asks the layer above to send `to` a snapshot in place of compacted entries. */
export function offerSnapshot(ctx: LeaderContext, to: NodeId, atLeast: Index): void {
  ctx.outputEagerly({ type: "snapshotWanted", to, atLeast, sources: [ctx.self] });
}

type RepairContext = Context<
  VocabularyOf<{
    Record: { readonly type: "repaired" } & EntryRange;
    Note: { readonly type: "repaired"; readonly from: Index; readonly to: Index };
  }>
>;

/**
 * Restores the entries that `log` has lost from `entries`, and persists them. Returns `undefined` if `entries` contains
 * no lost entry.
 */
export function repairLog(
  ctx: RepairContext,
  log: Log,
  entries: EntryRange,
): { readonly reconfigured: boolean } | undefined {
  const found = log.lostAmong(entries);
  if (found === undefined) return undefined;
  const reconfigured = log.repair(found);
  ctx.persist({ type: "repaired", ...found });
  ctx.note({ type: "repaired", from: found.index, to: found.index + found.entries.length - 1 });
  return { reconfigured };
}
