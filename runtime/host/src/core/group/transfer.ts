/** Transfers a group's leadership at the request of an operator, who may be connected to any member. */

import type { NodeId } from "@quorate/kernel";

import { HostError } from "../errors.ts";
import type { Group } from "./group.ts";

/** How long to wait for a new leader after the old one's response was lost. */
const ELECTION_MS = 2000;
const POLL_MS = 20;

/**
 * Transfers the leadership to `to`, by default to the best suited member, and resolves to the new leader.
 * @throws HostError
 */
export async function transferLeadership(
  group: Pick<Group<unknown>, "status" | "transfer">,
  to: NodeId | undefined,
  timeoutMs: number,
): Promise<NodeId> {
  const before = group.status().leader;
  try {
    return await group.transfer(to, timeoutMs);
  } catch (error) {
    const data = error instanceof HostError ? error.data : undefined;
    if (data?.code !== "rejected" || data.definite) throw error;
    // The transfer may have worked despite the error. A follower that sees the new leader stops waiting for the old
    // leader's response, and reports an unknown outcome. So wait for a new leader to appear.
    for (let waitedMs = 0; waitedMs < Math.min(timeoutMs, ELECTION_MS); waitedMs += POLL_MS) {
      const { leader } = group.status();
      if (leader !== undefined && (to === undefined ? leader !== before : leader === to)) return leader;
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    throw error;
  }
}
