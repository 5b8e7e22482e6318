/**
 * Two-phase commit (Gray 1978). Phase 1 is in {@link CommitNode}; here the coordinator decides alone: to commit if all
 * participants have voted yes. Its record of the commit is the decision (commit-C2). A participant that has voted yes
 * and does not receive the outcome is blocked until its coordinator has restarted. With cooperative termination
 * (Bernstein, Hadzilacos & Goodman 1987, §7.4) it asks the other participants as well, and is blocked only if all of
 * them have voted yes.
 *
 * The variants differ in the coordinator's answer about a transaction without a record (Mohan, Lindsay & Obermarck
 * 1986). The presumed outcome is neither acknowledged nor stored.
 */

import type { NodeId } from "@quorate/kernel";

import type { Outcome, TxId } from "./outcome.ts";
import { type Branch, CommitNode, type Ctx } from "./commit-node.ts";
import { COMMIT_DEFAULTS, type CommitConfig } from "./config.ts";
import type { Record } from "./messages.ts";
import type { Poll } from "./poll.ts";
import { parseTxId } from "./tx-id.ts";

/**
 * - `abort`: cheapest if some transactions abort or are read-only.
 * - `commit`: cheapest if nearly all commit; every transaction needs a write before the first message.
 * - `nothing`: both outcomes are acknowledged, as in the basic protocol.
 */
export type Presumption = "abort" | "commit" | "nothing";

export interface TwoPhaseConfig extends CommitConfig {
  readonly presumption: Presumption;
  /** A participant in doubt asks the other participants, too. */
  readonly cooperative: boolean;
}

export const TWO_PHASE_DEFAULTS: TwoPhaseConfig = {
  ...COMMIT_DEFAULTS,
  presumption: "abort",
  cooperative: false,
};

/**
 * Two-phase commit. Prepared participants wait while the coordinator is down.
 *
 * @example
 * const node = new TwoPhaseCommit({ presumption: "abort" });
 */
export class TwoPhaseCommit extends CommitNode {
  private readonly presumption: Presumption;
  private readonly cooperative: boolean;

  constructor(config: Partial<TwoPhaseConfig> = {}) {
    const { presumption, cooperative, ...common } = { ...TWO_PHASE_DEFAULTS, ...config };
    super(common);
    this.presumption = presumption;
    this.cooperative = cooperative;
  }

  // The coordinator.

  /** Under presumed commit, a coordinator needs a record of the transactions that it has to abort after a restart. */
  protected override beginVoting(ctx: Ctx, tx: TxId, poll: Poll): void {
    if (this.presumption === "commit") {
      this.write(ctx, { type: "collecting", tx, participants: poll.participants });
    }
    super.beginVoting(ctx, tx, poll);
  }

  protected onAllPrepared(ctx: Ctx, tx: TxId, poll: Poll): void {
    this.decide(ctx, tx, "committed", poll);
  }

  protected override isAcknowledged(outcome: Outcome): boolean {
    return this.presumption !== (outcome === "committed" ? "commit" : "abort");
  }

  /** Replaces the record `collecting`, after which the transaction would be aborted. */
  protected override get persistsPresumed(): boolean {
    return this.presumption === "commit";
  }

  /** The coordinator answers with the recorded outcome, or else with the presumed one (commit-C3). */
  protected override onInquire(ctx: Ctx, from: NodeId, tx: TxId): void {
    if (parseTxId(tx)!.coordinator !== ctx.self) return super.onInquire(ctx, from, tx);
    if (this.polls.has(tx)) return; // Undecided; the participant will ask again.
    const presumed = this.presumption === "commit" ? "committed" : "aborted";
    const outcome = this.announcements.get(tx)?.outcome ?? presumed;
    ctx.send(from, { type: "decide", tx, outcome });
  }

  // The participant.

  /**
   * With cooperative termination, the vote is persisted: without the record, the participant would abort after a
   * restart and send this outcome to the others (commit-P6).
   */
  protected override leavesReadOnly(ctx: Ctx, tx: TxId): boolean {
    if (this.cooperative) this.end(ctx, tx, "readOnly");
    return true;
  }

  protected onDoubt(ctx: Ctx, tx: TxId, { participants }: Branch): void {
    const others = participants.filter((node) => node !== ctx.self);
    const asked = new Set([parseTxId(tx)!.coordinator, ...(this.cooperative ? others : [])]);
    for (const node of asked) ctx.send(node, { type: "inquire", tx });
  }

  // Stable storage.

  override recover(record: Record): void {
    if (record.type !== "collecting") return super.recover(record);
    this.announcements.add(record.tx, "aborted", record.participants);
  }

  protected override image(): readonly Record[] {
    const polls = this.presumption === "commit" ? [...this.polls] : [];
    const collecting = polls.map(([tx, { participants }]): Record => {
      return { type: "collecting", tx, participants };
    });
    return [...super.image(), ...collecting];
  }
}
