/**
 * Three-phase commit (Skeen 1981). Between the votes and the commit there is a phase in which all participants receive
 * the message that all have voted yes: they are _pre-committed_ (p). So no participant is in doubt while another one
 * has committed, and if the coordinator does not respond, a participant can take its place and decide an outcome with
 * the others.
 *
 * There are two {@link ./termination.ts termination protocols}. The original one assumes that a node without a response
 * has crashed. It never blocks, but violates atomicity under a partition. The quorum-based one is always safe, but
 * blocks a minority of the participants.
 */

import type { NodeId } from "@quorate/kernel";

import type { Outcome, TxId } from "./outcome.ts";
import { type Branch, CommitNode, type Ctx, isPending, type Parties } from "./commit-node.ts";
import { COMMIT_DEFAULTS, type CommitConfig } from "./config.ts";
import type { Message, PendingState, Record, Timer } from "./messages.ts";
import type { Poll } from "./poll.ts";
import { parseTxId } from "./tx-id.ts";
import { type Move, quorumMove, skeenMove, type States } from "./termination.ts";

export interface ThreePhaseConfig extends CommitConfig {
  /** Whether decisions need quorums. Without, the network must be synchronous, and crashed nodes must stay down. */
  readonly quorum: boolean;
}

export const THREE_PHASE_DEFAULTS: ThreePhaseConfig = { ...COMMIT_DEFAULTS, quorum: true };

/** A transaction that this node leads to an outcome. */
interface Lead {
  readonly participants: readonly NodeId[];
  /** The states that participants have reported. */
  readonly states: Map<NodeId, PendingState>;
  /** Participants at which the transaction has ended and that have removed its record. */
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
    const { quorum, ...common } = { ...THREE_PHASE_DEFAULTS, ...config };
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

  /** Phase 2. A coordinator that restarts without this record has asked no participant to pre-commit (commit-T6). */
  protected onAllPrepared(ctx: Ctx, tx: TxId, { participants }: Poll): void {
    this.phaseTwo.set(tx, participants);
    this.write(ctx, { type: "phaseTwo", tx, participants });
    this.lead(ctx, tx, participants);
    for (const node of participants) ctx.send(node, { type: "preCommit", tx });
  }

  /** The coordinator, or the participant in its place, does not respond. */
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

  /** A transaction that has ended at all participants needs no leader, and no outcome. */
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

  /** Returns false if the known states do not allow a decision. */
  private advance(ctx: Ctx, tx: TxId, lead: Lead, isComplete: boolean): boolean {
    const { participants, states } = lead;
    const move = this.nextMove(states, participants.length, isComplete);
    if (move.type === "wait") return false;
    if (move.type === "decide") {
      this.decide(ctx, tx, move.outcome, { participants, bound: participants });
      return true;
    }
    for (const node of move.to) {
      states.delete(node);
      ctx.send(node, { type: move.type, tx });
    }
    return true;
  }

  protected nextMove(states: States, participants: number, isComplete: boolean): Move {
    return this.quorum
      ? quorumMove(states, participants, isComplete)
      : skeenMove(states, isComplete);
  }

  /** Phase 3. */
  protected override decide(ctx: Ctx, tx: TxId, outcome: Outcome, parties: Parties): void {
    this.resign(ctx, tx);
    super.decide(ctx, tx, outcome, parties);
  }

  /** A leader that requests states receives the outcome, if there is one. */
  protected override onDecide(ctx: Ctx, from: NodeId, tx: TxId, outcome: Outcome): void {
    const lead = this.leads.get(tx);
    if (lead === undefined || this.branches.has(tx)) super.onDecide(ctx, from, tx, outcome);
    if (lead === undefined) return;
    const { participants } = lead;
    this.decide(ctx, tx, outcome, { participants, bound: participants });
  }

  // The participant.

  /** A pre-committed participant is never pre-aborted, and a pre-aborted one never pre-committed (commit-T2). */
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
        const isUndecided = this.polls.has(tx) || this.phaseTwo.has(tx);
        if (!isUndecided) return ctx.send(from, { type: "decide", tx, outcome: "aborted" });
        if (branch === undefined && fate === undefined) return;
      }
      if (fate === "forgotten") return ctx.send(from, { type: "ack", tx });
    }
    if (branch === undefined || !isPending(branch.state)) return super.onInquire(ctx, from, tx);
    ctx.send(from, { type: "state", tx, state: branch.state });
    // The sender leads: no need to take its place yet.
    this.doubtLater(ctx, tx, branch);
  }

  /** At different times, so that only one participant leads. */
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
      // A commit that is not applied recovers as a pre-commit: as `prepared` it could be pre-aborted (commit-T2).
      const state = branch.state === "committed" ? "preCommitted" : branch.state;
      return isPending(state) && state !== "prepared" ? [{ type: "pending", tx, state }] : [];
    });
    const phaseTwo = [...this.phaseTwo].map(([tx, participants]): Record => {
      return { type: "phaseTwo", tx, participants };
    });
    return [...super.image(), ...pending, ...phaseTwo];
  }
}
