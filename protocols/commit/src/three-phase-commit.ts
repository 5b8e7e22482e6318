/**
 * Three-phase commit (Skeen, "Nonblocking Commit Protocols", 1981). It adds a phase between the votes and the commit,
 * in which the participants learn that all have voted yes and become _pre-committed_ (Skeen's state p). So no
 * participant is still in doubt while another has committed. If the coordinator stops responding, a participant can
 * take its place and decide the outcome with the others.
 *
 * There are two {@link ./termination.ts termination protocols}. The original one assumes that a silent node has
 * crashed. It never blocks, but violates atomicity under a partition. The quorum-based one is always safe, but blocks a
 * minority of the participants.
 */

import { type NodeId, withDefaults } from "@quorate/kernel";

import type { Outcome, TxId } from "./outcome.ts";
import { type Branch, CommitNode, type Ctx, isPending, type Parties } from "./commit-node.ts";
import { COMMIT_DEFAULTS, type CommitConfig } from "./config.ts";
import type { Message, PendingState, Record, Timer } from "./messages.ts";
import type { Tally } from "./tally.ts";
import { parseTxId } from "./tx-id.ts";
import { type NextStep, quorumStep, skeenStep, type States } from "./termination.ts";

export interface ThreePhaseConfig extends CommitConfig {
  /**
   * Whether decisions need a quorum. Without quorums, the protocol is safe only if the network is synchronous and
   * crashed nodes stay down.
   */
  readonly quorum: boolean;
}

export const THREE_PHASE_DEFAULTS: ThreePhaseConfig = { ...COMMIT_DEFAULTS, quorum: true };

/** A transaction for which this node is the leader, either as its coordinator or in the coordinator's place. */
interface Lead {
  readonly participants: readonly NodeId[];
  /** The states that participants have reported. */
  readonly states: Map<NodeId, PendingState>;
  /** The participants that have already finished the transaction and forgotten it. */
  readonly ended: Set<NodeId>;
}

/**
 * Three-phase commit. A quorum of the participants decides without the coordinator.
 *
 * @example
 * const node = new ThreePhaseCommit();
 */
export class ThreePhaseCommit extends CommitNode {
  private readonly quorum: boolean;
  /** Transactions in phase 2 that this node coordinates, with their participants. */
  private readonly phaseTwo: Map<TxId, readonly NodeId[]> = new Map();
  private readonly leads: Map<TxId, Lead> = new Map();

  constructor(config: Partial<ThreePhaseConfig> = {}) {
    const { quorum, ...common } = withDefaults(THREE_PHASE_DEFAULTS, config);
    super(common);
    this.quorum = quorum;
  }

  override onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    switch (message.type) {
      case "preCommit":
        return this.onPreDecision(ctx, from, message.tx, "preCommitted");
      case "preAbort":
        return this.onPreDecision(ctx, from, message.tx, "preAborted");
      case "state":
        return this.onState(ctx, from, message.tx, message.state);
      default:
        return super.onMessage(ctx, from, message);
    }
  }

  override onTimer(ctx: Ctx, timer: Timer): void {
    if (!timer.startsWith("lead:")) return super.onTimer(ctx, timer);
    this.onLeadTimeout(ctx, timer.slice("lead:".length));
  }

  // The leader: the coordinator, or a participant in its place.

  override onStart(ctx: Ctx): void {
    super.onStart(ctx);
    for (const [tx, participants] of this.phaseTwo) this.takeOver(ctx, tx, participants);
  }

  /**
   * Starts phase 2 by asking all participants to pre-commit. It logs a `phaseTwo` record first. So if a restarted
   * coordinator finds no such record, it knows that it never sent these requests (commit-T6).
   */
  protected onAllPrepared(ctx: Ctx, tx: TxId, { participants }: Tally): void {
    this.phaseTwo.set(tx, participants);
    this.write(ctx, { type: "phaseTwo", tx, participants });
    this.lead(ctx, tx, participants);
    for (const node of participants) ctx.send(node, { type: "preCommit", tx });
  }

  /** Takes over as leader, because the coordinator, or the participant in its place, has stopped responding. */
  protected onDoubt(ctx: Ctx, tx: TxId, { participants }: Branch): void {
    if (!this.leads.has(tx)) this.takeOver(ctx, tx, participants);
  }

  private takeOver(ctx: Ctx, tx: TxId, participants: readonly NodeId[]): void {
    this.lead(ctx, tx, participants);
    this.askForStates(ctx, tx, participants);
  }

  private lead(ctx: Ctx, tx: TxId, participants: readonly NodeId[]): void {
    this.leads.set(tx, { participants, states: new Map(), ended: new Set() });
    ctx.setTimer(`lead:${tx}`, this.retryMs);
  }

  private askForStates(ctx: Ctx, tx: TxId, participants: readonly NodeId[]): void {
    const { coordinator } = parseTxId(tx)!;
    const asked = new Set(coordinator === ctx.self ? participants : [coordinator, ...participants]);
    for (const node of asked) ctx.send(node, { type: "inquire", tx });
  }

  private onState(ctx: Ctx, from: NodeId, tx: TxId, state: PendingState): void {
    const lead = this.leads.get(tx);
    if (lead === undefined) return;
    lead.states.set(from, state);
    this.advance(ctx, tx, lead, lead.states.size === lead.participants.length);
  }

  private onLeadTimeout(ctx: Ctx, tx: TxId): void {
    const lead = this.leads.get(tx)!;
    ctx.setTimer(`lead:${tx}`, this.retryMs, this.retryMs);
    if (this.advance(ctx, tx, lead, true)) return;
    lead.states.clear();
    this.askForStates(ctx, tx, lead.participants);
  }

  /**
   * Counts the participants that have already finished the transaction. If all have, there is nothing left to decide,
   * so this node stops leading it.
   */
  protected override onAck(ctx: Ctx, from: NodeId, tx: TxId): void {
    super.onAck(ctx, from, tx);
    const lead = this.leads.get(tx);
    if (lead === undefined) return;
    lead.ended.add(from);
    if (lead.ended.size === lead.participants.length) this.resign(ctx, tx);
  }

  private resign(ctx: Ctx, tx: TxId): void {
    this.leads.delete(tx);
    this.phaseTwo.delete(tx);
    ctx.cancelTimer(`lead:${tx}`);
  }

  /** Takes the termination protocol's next step. Returns false if the known states allow no step yet. */
  private advance(ctx: Ctx, tx: TxId, lead: Lead, isComplete: boolean): boolean {
    const { participants, states } = lead;
    const step = this.nextStep(states, participants.length, isComplete);
    if (step.type === "wait") return false;
    if (step.type === "decide") {
      this.decide(ctx, tx, step.outcome, { participants, toNotify: participants });
      return true;
    }
    for (const node of step.to) {
      states.delete(node);
      ctx.send(node, { type: step.type, tx });
    }
    return true;
  }

  protected nextStep(states: States, participants: number, isComplete: boolean): NextStep {
    return this.quorum ? quorumStep(states, participants, isComplete) : skeenStep(states, isComplete);
  }

  /** Phase 3: stops leading, then records and announces the outcome. */
  protected override decide(ctx: Ctx, tx: TxId, outcome: Outcome, parties: Parties): void {
    this.resign(ctx, tx);
    super.decide(ctx, tx, outcome, parties);
  }

  /**
   * Handles an outcome from another node. If this node is leading the transaction, a participant may have sent the
   * outcome instead of its state. This node then announces it to all participants.
   */
  protected override onDecide(ctx: Ctx, from: NodeId, tx: TxId, outcome: Outcome): void {
    const lead = this.leads.get(tx);
    if (lead === undefined || this.branches.has(tx)) super.onDecide(ctx, from, tx, outcome);
    if (lead === undefined) return;
    const { participants } = lead;
    this.decide(ctx, tx, outcome, { participants, toNotify: participants });
  }

  // The participant.

  /**
   * Handles `preCommit` and `preAbort`. Only a `prepared` participant changes its state, so none is ever both
   * pre-committed and pre-aborted (commit-T2).
   */
  protected onPreDecision(ctx: Ctx, from: NodeId, tx: TxId, state: PendingState): void {
    const branch = this.branches.get(tx);
    if (branch?.state === "prepared") {
      branch.state = state;
      this.write(ctx, { type: "pending", tx, state });
    }
    this.onInquire(ctx, from, tx);
  }

  protected override onInquire(ctx: Ctx, from: NodeId, tx: TxId): void {
    const branch = this.branches.get(tx);
    if (this.announcements.get(tx) === undefined) {
      const fate = branch === undefined ? this.ended.fateOf(tx) : undefined;
      if (parseTxId(tx)!.coordinator === ctx.self) {
        const isUndecided = this.tallies.has(tx) || this.phaseTwo.has(tx);
        if (!isUndecided) return ctx.send(from, { type: "decide", tx, outcome: "aborted" });
        if (branch === undefined && fate === undefined) return;
      }
      if (fate === "forgotten") return ctx.send(from, { type: "ack", tx });
    }
    if (branch === undefined || !isPending(branch.state)) return super.onInquire(ctx, from, tx);
    ctx.send(from, { type: "state", tx, state: branch.state });
    // The sender is acting as leader, so postpone this node's own takeover.
    this.doubtLater(ctx, tx, branch);
  }

  /** Staggers the participants' timeouts, so that usually only one of them takes over as leader. */
  protected override doubtMs(ctx: Ctx, _tx: TxId, { participants }: Branch): number {
    return this.retryMs * (2 + participants.indexOf(ctx.self));
  }

  // Stable storage.

  override recover(record: Record): void {
    switch (record.type) {
      case "pending":
        this.branches.get(record.tx)!.state = record.state;
        return;
      case "phaseTwo":
        this.phaseTwo.set(record.tx, record.participants);
        return;
      default:
        if (record.type === "decided") this.phaseTwo.delete(record.tx);
        return super.recover(record);
    }
  }

  protected override image(): readonly Record[] {
    const pending = [...this.branches].flatMap(([tx, branch]): readonly Record[] => {
      // If the transaction is committed but the resource has not applied that yet, checkpoint it as pre-committed. If
      // it recovered as merely `prepared`, it could be pre-aborted (commit-T2).
      const state = branch.state === "committed" ? "preCommitted" : branch.state;
      return isPending(state) && state !== "prepared" ? [{ type: "pending", tx, state }] : [];
    });
    const phaseTwo = [...this.phaseTwo].map(([tx, participants]): Record => {
      return { type: "phaseTwo", tx, participants };
    });
    return [...super.image(), ...pending, ...phaseTwo];
  }
}
