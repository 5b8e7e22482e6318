/**
 * Lets members take turns with checkpoints for which their machines pause (replica-S31). All members apply the same
 * entries, so their checkpoints fall due at the same moment, and the whole cluster would pause.
 *
 * A member whose checkpoint is due draws a ticket above all that it knows, announces it, and listens for a moment. It
 * begins unless another member is pausing, or has a lower ticket, or has the same ticket and a lower id. This is
 * Lamport's bakery, but only speed depends on it, so a lost message or a silent member does no harm.
 */

import type { Context, NodeId, VocabularyOf } from "@quorate/kernel";

import type { SnapshotTurn } from "./messages.ts";

type Stage = SnapshotTurn["stage"];
type Ctx = Pick<
  Context<VocabularyOf<{ Message: SnapshotTurn; Timer: "turn" }>>,
  "self" | "now" | "sendEagerly" | "setTimer"
>;

/** How long a member listens for the others after it has announced that it is due. It has to cover a round trip. */
const LISTEN_MS = 200;
/**
 * A member counts as caught up after this long without a backlog. The wait is needed because the leader resends refused
 * entries only later.
 */
const SETTLE_MS = 300;
/** An announcement counts for this long, unless its sender repeats it. */
const VALID_MS = 3000;

export interface TurnFacts {
  /** Whether a checkpoint waits for its turn. */
  readonly isDue: boolean;
  readonly isPaused: boolean;
  /** Whether committed entries wait for the machine. */
  readonly isBehind: boolean;
}

export class SnapshotTurns {
  private stage: Stage = "none";
  private ticket = 0;
  /** When the present stage began. */
  private sinceMs = 0;
  /** The turn lasts until this time at most, if the machine has not caught up with the log after its pause. */
  private catchUpEndMs = 0;
  /** When entries last had to wait for the machine. */
  private behindAtMs = -Infinity;
  private readonly others: Map<NodeId, Omit<SnapshotTurn, "type"> & { readonly atMs: number }> = new Map();

  /** Whether this member may begin a checkpoint now. */
  isOwn({ self, now }: Ctx): boolean {
    if (this.stage !== "due" || now < this.sinceMs + LISTEN_MS) return false;
    for (const [member, { stage, ticket, atMs }] of this.others) {
      const isAhead = stage === "pausing" || ticket < this.ticket || (ticket === this.ticket && member < self);
      if (isAhead && now - atMs < VALID_MS) return false;
    }
    return true;
  }

  onMessage(ctx: Ctx, from: NodeId, { stage, ticket }: SnapshotTurn): void {
    if (stage === "none") this.others.delete(from);
    else this.others.set(from, { stage, ticket, atMs: ctx.now });
  }

  /** Works out this member's stage. Returns whether it has changed, so that it has to be announced. */
  update(ctx: Ctx, { isDue, isPaused, isBehind }: TurnFacts): boolean {
    const wasPausing = this.stage === "pausing";
    // A member that works off its backlog cannot stand in for the next one yet. It gets as long as its pause has taken.
    if (isPaused && wasPausing) this.catchUpEndMs = 2 * ctx.now - this.sinceMs;
    if (isBehind) this.behindAtMs = ctx.now;
    const isPausing = isPaused || (wasPausing && ctx.now < Math.min(this.catchUpEndMs, this.behindAtMs + SETTLE_MS));
    const waiting = isDue ? "due" : "none";
    const stage = isPausing ? "pausing" : waiting;
    if (stage === this.stage) return false;
    this.stage = stage;
    this.sinceMs = ctx.now;
    if (stage !== "due") return true;
    this.ticket = 1 + Math.max(0, ...Array.from(this.others.values(), ({ ticket }) => ticket));
    ctx.setTimer("turn", LISTEN_MS + 1);
    return true;
  }

  /** Whether the others have to be reminded of this member's stage. */
  get isActive(): boolean {
    return this.stage !== "none";
  }

  announce(ctx: Ctx, members: readonly NodeId[]): void {
    const { stage, ticket } = this;
    // Send without waiting for the disk, because the stage is only a hint.
    for (const member of members) if (member !== ctx.self) ctx.sendEagerly(member, { type: "turn", stage, ticket });
  }
}
