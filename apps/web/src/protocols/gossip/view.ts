/** What the page shows of a node that gossips. */

import type { InitialMembers, MemberRecord, Serf } from "@quorate/gossip";
import type { NodeId } from "@quorate/kernel";

type Differences = ReturnType<Serf["swim"]["members"]["differences"]>;

export interface GossipView {
  /** The Lamport time of the latest event that the node has received; 0 before the first. */
  readonly event: number;
  /** The node's member list, stored as the list that all nodes start with plus this node's differences from it. */
  readonly initial: InitialMembers;
  readonly differences: Differences;
}

/** Extracts what the page shows of a node. Returns the previous result, `before`, if nothing has changed. */
export function viewOf({ clockTimes, swim }: Serf, before: GossipView | undefined): GossipView {
  const event = clockTimes[1] - 1;
  const differences = swim.members.differences();
  const isSame =
    before?.event === event &&
    before.differences.length === differences.length &&
    before.differences.every(({ record }, i) => record === differences[i]!.record);
  return isSame ? before : { event, initial: swim.members.base, differences };
}

/** Returns a member's entry in the node's member list, or `undefined` if it is not listed. */
export function recordOf(view: GossipView, member: NodeId): MemberRecord | undefined {
  const difference = view.differences.find(({ name }) => name === member);
  if (difference !== undefined) return difference.record;
  return view.initial.records[view.initial.slots[member] ?? -1];
}

/** Formats a member list entry, such as `n7 as suspect, incarnation 1`. */
export function recordText(member: NodeId, record: MemberRecord | undefined): string {
  if (record === undefined) return `${member} as unknown`;
  return `${member} as ${record.state}, incarnation ${record.incarnation}`;
}
