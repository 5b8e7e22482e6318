/**
 * Textbook two-phase commit (Gray, "Notes on Data Base Operating Systems", 1978). Phase 1 is in {@link CommitNode}. In
 * phase 2 the coordinator decides alone: it commits if all participants have voted yes, and its commit record is the
 * decision (commit-C2).
 *
 * A participant that has voted yes and does not receive the outcome is blocked until the coordinator restarts. With
 * cooperative termination (Bernstein, Hadzilacos & Goodman 1987, §7.4) it asks the other participants as well, and is
 * blocked only if all of them are in doubt too.
 *
 * The variants (presumed abort, presumed commit, presumed nothing) differ in what the coordinator answers about a
 * transaction that it has no record of (Mohan, Lindsay & Obermarck 1986). The presumed outcome is neither acknowledged
 * nor stored.
 *
 * `ledger/` has a second, separate implementation of two-phase commit: the transaction manager for real databases. It
 * uses presumed abort, and replicates the coordinator's decisions so that one crash blocks nothing.
 */

import { type NodeId, shownValue, withDefaults } from "@quorate/kernel";

import type { Outcome, TxId } from "./outcome.ts";
import { type Branch, CommitNode, type Ctx } from "./commit-node.ts";
import { COMMIT_DEFAULTS, type CommitConfig } from "./config.ts";
import type { Record } from "./messages.ts";
import type { Tally } from "./tally.ts";
import { parseTxId } from "./tx-id.ts";

/**
 * Which outcome the coordinator presumes for a transaction that it has no record of.
 *
 * - `abort`: cheapest if some transactions abort or are read-only.
 * - `commit`: cheapest if nearly all commit, but every transaction needs a write before the first message.
 * - `nothing`: both outcomes are acknowledged, as in the basic protocol.
 */
export type Presumption = "abort" | "commit" | "nothing";

export interface TwoPhaseConfig extends CommitConfig {
  readonly presumption: Presumption;
  /** Whether a participant in doubt asks the other participants for the outcome too (cooperative termination). */
  readonly cooperative: boolean;
}

const PRESUMPTIONS: readonly Presumption[] = ["nothing", "abort", "commit"];

export const TWO_PHASE_DEFAULTS: TwoPhaseConfig = { ...COMMIT_DEFAULTS, presumption: "abort", cooperative: false };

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
    const { presumption, cooperative, ...common } = withDefaults(TWO_PHASE_DEFAULTS, config);
    super(common);
    if (!PRESUMPTIONS.includes(presumption)) {
      throw new RangeError(
        `commit.presumption is ${shownValue(presumption)} but must be one of: ${PRESUMPTIONS.join(", ")}`,
      );
    }
    this.presumption = presumption;
    this.cooperative = cooperative;
  }

  // The coordinator.

  /**
   * Under presumed commit, logs the participants before asking for votes. A restarted coordinator needs that record to
   * abort the transaction, which it would otherwise presume committed.
   */
  protected override beginVoting(ctx: Ctx, tx: TxId, tally: Tally): void {
    if (this.presumption === "commit") {
      this.write(ctx, { type: "collecting", tx, participants: tally.participants });
    }
    super.beginVoting(ctx, tx, tally);
  }

  protected onAllPrepared(ctx: Ctx, tx: TxId, tally: Tally): void {
    this.decide(ctx, tx, "committed", tally);
  }

  protected override isAcknowledged(outcome: Outcome): boolean {
    return this.presumption !== (outcome === "committed" ? "commit" : "abort");
  }

  /**
   * Under presumed commit, a commit must still be logged. Otherwise a restarted coordinator would find only the record
   * that it had begun collecting votes, and would abort a committed transaction.
   */
  protected override get persistsPresumed(): boolean {
    return this.presumption === "commit";
  }

  /** The coordinator answers with the recorded outcome, or else with the presumed one (commit-C3). */
  protected override onInquire(ctx: Ctx, from: NodeId, tx: TxId): void {
    if (parseTxId(tx)!.coordinator !== ctx.self) return super.onInquire(ctx, from, tx);
    if (this.tallies.has(tx)) return; // The transaction is still undecided. The participant will ask again.
    const presumed = this.presumption === "commit" ? "committed" : "aborted";
    const outcome = this.announcements.get(tx)?.outcome ?? presumed;
    ctx.send(from, { type: "decide", tx, outcome });
  }

  // The participant.

  /**
   * Lets a participant that votes read-only leave the transaction at once. With cooperative termination, it logs that
   * vote first. Otherwise it would think after a restart that it had never voted, and tell other participants that the
   * transaction aborted (commit-P6).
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

  /** Asking only the coordinator does no harm, because it does not answer while it is waiting for votes. */
  protected override get terminationCanAbort(): boolean {
    return this.cooperative;
  }

  // Stable storage.

  override recover(record: Record): void {
    if (record.type !== "collecting") return super.recover(record);
    this.announcements.add(record.tx, "aborted", record.participants);
  }

  protected override image(): readonly Record[] {
    const tallies = this.presumption === "commit" ? [...this.tallies] : [];
    const collecting = tallies.map(([tx, { participants }]): Record => {
      return { type: "collecting", tx, participants };
    });
    return [...super.image(), ...collecting];
  }
}
