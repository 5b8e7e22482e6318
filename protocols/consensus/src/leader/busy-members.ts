/**
 * The members that have announced long work, during which they can send no heartbeat and answer none (log-L14). Waiting
 * longer for a member delays an election, but never decides one.
 */

import type { NodeId } from "@quorate/kernel";

/** How long the others wait. It is less than the silence after which the transport closes a connection. */
export const BUSY_MS = 8000;

export class BusyMembers {
  private readonly until: Map<NodeId, number> = new Map();

  add(member: NodeId, now: number): void {
    this.until.set(member, now + BUSY_MS);
  }

  remove(member: NodeId): void {
    this.until.delete(member);
  }

  /** How much longer the member may stay silent. */
  leftMs(member: NodeId | undefined, now: number): number {
    const until = member === undefined ? undefined : this.until.get(member);
    return until === undefined ? 0 : Math.max(0, until - now);
  }
}
