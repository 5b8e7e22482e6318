/** The coordinator's count of the votes on one transaction. It is kept only in memory, so a crash loses it. */

import type { NodeId, RequestId } from "@quorate/kernel";

import type { Vote } from "./outcome.ts";

export class Tally {
  /** The client's request. Its response is the outcome. */
  readonly request: RequestId;
  readonly participants: readonly NodeId[];
  /** Participants that have not voted. */
  readonly waiting: Set<NodeId>;
  /** Participants that voted no or read-only, and do not need the outcome. */
  private readonly left: Set<NodeId> = new Set();

  constructor(request: RequestId, participants: readonly NodeId[]) {
    this.request = request;
    // Frozen, because other parts of this node may keep the same list.
    this.participants = Object.freeze([...new Set(participants)]);
    this.waiting = new Set(participants);
  }

  count(from: NodeId, vote: Vote): void {
    this.waiting.delete(from);
    if (vote !== "yes") this.left.add(from);
  }

  /** Participants that have to receive the outcome. */
  get toNotify(): readonly NodeId[] {
    return this.participants.filter((node) => !this.left.has(node));
  }
}
