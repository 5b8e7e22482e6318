/**
 * Anti-entropy, which repairs what the broadcast has lost (mesh-R3). Two members first exchange digests of constant
 * size. If those differ, they exchange version vectors, and then the missing changes, or the whole state if those
 * changes are no longer kept. Digests also spread proposals for pruning.
 */

import type { Dot } from "@quorate/clocks";
import type { NodeId } from "@quorate/kernel";

import { FIRST } from "./generation.ts";
import type { Pruning } from "./pruning.ts";
import type { CausalReplica, StateHeader } from "./causal-replica.ts";
import { StateTransfer } from "./state-transfer.ts";
import type { Ctx, Digest, MeshConfig, MeshMessage } from "./vocabulary.ts";

/**
 * While changes are in flight, digests often differ although nothing was lost. Version vectors are then exchanged only
 * after this many differences in a row.
 */
const DIFFERENCES = 4;

export class AntiEntropy {
  /**
   * Whether this member has caught up since its start, which means that at some point it had all changes of another
   * member. That other member must have had some data.
   */
  hasCaughtUp = false;
  readonly transfer: StateTransfer;
  /** A change that this member has heard of but could not apply, and the member that has it. */
  private gap: { readonly from: NodeId; readonly dot: Dot } | undefined = undefined;
  private fetchedAt = -Infinity;
  private readonly intervalMs: number;
  private changedAt = -Infinity;
  private differences = 0;

  constructor({ intervalMs, bufferBytes }: MeshConfig) {
    this.intervalMs = intervalMs;
    this.transfer = new StateTransfer(bufferBytes);
  }

  /**
   * Records that the local data has just changed. For the next interval, this member's digests say so. A member whose
   * digest differs then knows that the change may still be in flight, rather than lost.
   */
  onChange(ctx: Ctx): void {
    this.changedAt = ctx.now;
  }

  sendDigest(ctx: Ctx, to: NodeId, replica: CausalReplica, pruning: Pruning, wallMs: number, asked?: Digest): void {
    const { proposal, weight } = pruning;
    ctx.sendEagerly(to, {
      type: "digest",
      isReply: asked !== undefined,
      generation: replica.generation.id,
      proposal: proposal.id,
      round: proposal.round,
      weight,
      version: replica.digest,
      isQuiet: this.isQuiet(ctx),
      wallMs,
      askedMs: asked?.wallMs ?? 0,
    });
  }

  onDigest(ctx: Ctx, from: NodeId, theirs: Digest, replica: CausalReplica, pruning: Pruning): void {
    if (theirs.generation !== replica.generation.id) {
      // The sender has pruned a different set of actors than this member, so fetch its full state. That is unnecessary
      // if the sender is merely one step behind and already proposes our set. It will soon prune those actors by
      // itself.
      if (theirs.round === 0 || theirs.proposal !== replica.generation.id) this.transfer.start(ctx, from);
      return;
    }
    pruning.weight = Math.max(pruning.weight, theirs.weight);
    if (pruning.outranks(theirs.round, theirs.proposal)) {
      ctx.sendEagerly(from, { type: "proposal", proposal: pruning.proposal, ageMs: pruning.ageMs });
    }
    if (!theirs.isReply) return;
    const hasData = theirs.version !== 0 || theirs.generation !== FIRST.id;
    if (theirs.version === replica.digest) return hasData ? this.onCaughtUp() : undefined;
    const isSettled = theirs.isQuiet && this.isQuiet(ctx);
    if (this.hasCaughtUp && !isSettled && ++this.differences < DIFFERENCES) return;
    this.sendVersion(ctx, from, replica, false);
  }

  onVersion(
    ctx: Ctx,
    from: NodeId,
    { generation, version, isReply }: Extract<MeshMessage, { type: "version" }>,
    replica: CausalReplica,
  ): void {
    if (generation !== replica.generation.id) return;
    const gaps = replica.gaps(version);
    ctx.sendEagerly(from, gaps.length > 0 ? { type: "offer", gaps } : { type: "changes", ...replica.since(version) });
    const lacks = version.actors.some((actor) => replica.counterOf(actor) < version.get(actor));
    if (lacks && !isReply) this.sendVersion(ctx, from, replica, true);
  }

  /**
   * Accepts another member's offer of its whole state, unless the missing changes have begun to arrive in the meantime.
   * In that case this member is merely slow in reading them, and a state transfer would put it further behind.
   */
  onOffer(ctx: Ctx, from: NodeId, gaps: readonly Dot[] | undefined, replica: CausalReplica): void {
    if (gaps === undefined || gaps.some((dot) => !replica.hasSeen(dot))) this.transfer.start(ctx, from);
  }

  /**
   * Starts to fetch the data of a member that has said what it holds. A transfer begins only with that member's answer,
   * because a member that has frozen since would otherwise keep this one from receiving anybody else's state.
   */
  catchUp(ctx: Ctx, from: NodeId, held: StateHeader, replica: CausalReplica): void {
    if (this.transfer.source !== undefined) return;
    if (held.generation.id === replica.generation.id) this.sendVersion(ctx, from, replica, false);
    else ctx.sendEagerly(from, { type: "want" });
  }

  /**
   * Records that `from` has a change which this replica could not apply yet, or on which a published message depends.
   * What is missing is usually on its way. If it has not come after a short wait, {@link onGapTimer} fetches it,
   * because under load the digests would take several intervals to show the loss.
   */
  onGap(ctx: Ctx, from: NodeId, dot: Dot): void {
    if (this.gap !== undefined) return;
    this.gap = { from, dot };
    // Fetch at most once per interval, so that the answers cannot congest a slow link.
    ctx.setTimer("gap", Math.ceil(Math.max(this.intervalMs / 4, this.fetchedAt + this.intervalMs - ctx.now)));
  }

  onGapTimer(ctx: Ctx, replica: CausalReplica): void {
    const { from, dot } = this.gap!;
    this.gap = undefined;
    if (replica.hasSeen(dot) || this.transfer.source !== undefined) return;
    this.fetchedAt = ctx.now;
    this.sendVersion(ctx, from, replica, true);
  }

  onCaughtUp(): void {
    this.hasCaughtUp = true;
    this.differences = 0;
  }

  sendVersion(ctx: Ctx, to: NodeId, replica: CausalReplica, isReply: boolean): void {
    const { generation, version } = replica;
    ctx.sendEagerly(to, { type: "version", isReply, generation: generation.id, version });
  }

  private isQuiet(ctx: Ctx): boolean {
    return ctx.now - this.changedAt >= this.intervalMs;
  }
}
