/**
 * Repair of entries that the disk has lost (zab-B24 to zab-B26), while there is no leader to resend them. After
 * protocol-aware recovery (Alagappan et al. 2018): the node requests them from all members, and drops an entry once a
 * quorum does not hold it and can no longer commit it.
 */

import { type Context, type NodeId, unreachable } from "@quorate/kernel";

import { lookUp, offerSnapshot } from "../leader/repair.ts";
import type { Index, Term } from "../log/entry.ts";
import type { History } from "./history.ts";
import type { Received, Record, ZabVocabulary } from "./messages.ts";
import { type Zxid, zxidIn } from "./zxid.ts";

type Ctx = Context<ZabVocabulary>;

export class EntryRepair {
  /**
   * The lost entry that this node has most recently asked the others for, and the nodes that have answered that they
   * lack it.
   */
  private wanted: Wanted | undefined;

  /**
   * Requests the first lost entry, if there is one.
   *
   * @param asksAbsence - Whether members without the entry must accept a later epoch and report its absence.
   */
  request(ctx: Ctx, history: History, peers: readonly NodeId[], asksAbsence: boolean): void {
    if (history.isIntact) return;
    const { firstLost: index } = history;
    const zxid = zxidIn(history, index);
    const acceptedEpoch = asksAbsence ? history.acceptedEpoch : undefined;
    if (acceptedEpoch !== undefined) this.wanted = { index, zxid, acceptedEpoch, absentOn: new Set() };
    for (const peer of peers) ctx.send(peer, { type: "fetch", index, zxid, acceptedEpoch });
  }

  /**
   * Counts an `absent` answer, and returns all nodes known to lack the entry. Returns `undefined` if `m` does not
   * answer the current request.
   */
  absent(history: History, from: NodeId, m: Received<"absent">): ReadonlySet<NodeId> | undefined {
    if (this.wanted === undefined) return undefined;
    const { index, zxid, acceptedEpoch, absentOn } = this.wanted;
    const isSameEntry = m.index === index && m.zxid.epoch === zxid.epoch;
    const isOpen = acceptedEpoch === history.acceptedEpoch && index === history.firstLost;
    if (!isSameEntry || m.acceptedEpoch !== acceptedEpoch || !isOpen) return undefined;
    return absentOn.add(from);
  }
}

interface Wanted {
  readonly index: Index;
  readonly zxid: Zxid;
  /** The accepted epoch of this node at the time of the request. */
  readonly acceptedEpoch: Term;
  readonly absentOn: Set<NodeId>;
}

/**
 * Answers another node's request for an entry that it has lost.
 * @param isLooking - Whether this node is without a leader. Only then may it accept a later epoch and report the entry
 *   as absent.
 */
export function answerFetch(
  ctx: Ctx,
  history: History,
  from: NodeId,
  { index, zxid, acceptedEpoch }: Received<"fetch">,
  isLooking: boolean,
): void {
  const found = lookUp(history, index, zxid.epoch);
  switch (found.type) {
    case "compacted":
      // Offer a snapshot only without a leader. A leader notices by itself which members need one.
      if (isLooking) offerSnapshot(ctx, from, found.atLeast);
      return;
    case "known":
      // `send` waits until the entries are durable, since no other disk may have them.
      return ctx.send(from, { type: "fetched", index, entries: found.entries });
    case "lost":
      return;
    case "absent":
      if (acceptedEpoch === undefined || !isLooking) return;
      if (history.acceptedEpoch <= acceptedEpoch) history.acceptEpoch(ctx, acceptedEpoch + 1, "");
      return ctx.send(from, { type: "absent", index, zxid, acceptedEpoch });
    default:
      unreachable(found);
  }
}

/**
 * Returns the placeholder that recovery uses if `record` is damaged, and that drivers therefore store separately.
 * Returns `undefined` if the node cannot start without the record.
 */
export function placeholderOf(record: Record): Record | undefined {
  switch (record.type) {
    case "history": {
      const { index, entries } = record;
      return { type: "damaged", index, terms: entries.map(({ term }) => term) };
    }
    case "damaged":
      return record;
    case "repaired":
      // If a repair record is damaged, its entries simply stay lost.
      return { ...record, entries: [] };
    case "acceptedEpoch": // Without this record, the node could accept an epoch from two leaders.
    case "currentEpoch":
    case "committed":
    case "base":
    case "snapshot":
      return undefined;
    default:
      return unreachable(record);
  }
}
