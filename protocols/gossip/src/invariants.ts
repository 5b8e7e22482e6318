/**
 * The invariants of membership, checked from outside on a whole cluster. They are numbered in
 * protocols/gossip/PROTOCOL.md. They run after every step, so they must be fast. They therefore read only the
 * member records that have changed since the start.
 */

import type { Invariant, NodeId } from "@quorate/kernel";

import type { Serf } from "./serf/serf.ts";
import { type Incarnation, isPresent, type MemberRecord, type Name } from "./swim/member.ts";

/** Creates the invariants. Each run needs its own, since they have state. */
export function gossipInvariants(): readonly Invariant<Serf>[] {
  return [
    new SelfIsAlive(),
    new OwnIncarnations(),
    new IncarnationsIncrease(),
    new SuspectsHaveTimeouts(),
    new CountsMatch(),
    new HealthIsBounded(),
  ];
}

class SelfIsAlive implements Invariant<Serf> {
  readonly name = "gossip-I1";
  readonly sentence = "a node that does not leave is alive in its own table";

  check(node: NodeId, { swim }: Serf): string | undefined {
    const { self, leaving } = swim.states;
    if (leaving || (self.state === "alive" && self.address === node)) return undefined;
    return `${node} is ${self.state} at ${self.address} in its own table`;
  }
}

/**
 * The incarnation number with which every member starts. Nodes assume it for the initial members, even before those
 * have started.
 */
const FIRST = 1;

/**
 * Checks that no node knows a higher incarnation number for a member than that member has announced itself (SWIM §4.2).
 */
class OwnIncarnations implements Invariant<Serf> {
  readonly name = "gossip-I2";
  readonly sentence = "only the member itself increments its incarnation";
  /** The highest incarnation number that each member has ever announced, even before a restart. */
  private readonly announced: Map<string, Incarnation> = new Map();

  check(node: NodeId, { swim }: Serf): string | undefined {
    const { self } = swim.states;
    const announced = this.announced.get(keyOf(self)) ?? 0;
    this.announced.set(keyOf(self), Math.max(announced, self.incarnation));
    for (const { name, record } of swim.members.differences()) {
      if (record === undefined) continue;
      const { incarnation } = record;
      if (incarnation > (this.announced.get(keyOf(record)) ?? FIRST)) {
        return `${node} has incarnation ${incarnation} of ${name}, which ${name} never announced`;
      }
    }
    return undefined;
  }
}

/** Identifies a member by name and address, because two nodes that claim the same name are different members. */
function keyOf({ name, address }: MemberRecord): string {
  return `${name} ${address}`;
}

/** A message with an older incarnation must never override a newer one (SWIM §4.2). */
class IncarnationsIncrease implements Invariant<Serf> {
  readonly name = "gossip-I3";
  readonly sentence = "the incarnation of a present member never decreases in a table";
  /**
   * For each node, the incarnation numbers that it had for all members after its last step. A member that was dead or
   * had left counts as 0.
   */
  private readonly known: Map<NodeId, ReadonlyMap<Name, Incarnation>> = new Map();

  check(node: NodeId, { swim }: Serf, restarted: boolean): string | undefined {
    const before = restarted ? undefined : this.known.get(node);
    const now = new Map<Name, Incarnation>();
    for (const { name, initial, record } of swim.members.differences()) {
      const lowest = before?.get(name) ?? presentAt(initial);
      if (record !== undefined && record.incarnation < lowest) {
        return `${node} went back to incarnation ${record.incarnation} of ${name}`;
      }
      now.set(name, presentAt(record));
    }
    this.known.set(node, now);
    return undefined;
  }
}

function presentAt(record: MemberRecord | undefined): Incarnation {
  return record !== undefined && isPresent(record) ? record.incarnation : 0;
}

class SuspectsHaveTimeouts implements Invariant<Serf> {
  readonly name = "gossip-I4";
  readonly sentence = "a member is suspect if and only if its suspicion timer runs";

  check(node: NodeId, { swim: { members, states } }: Serf): string | undefined {
    for (const { name, record } of members.differences()) {
      if (record?.state !== "suspect" || states.suspicions.has(name)) continue;
      return `at ${node}, ${name} is suspect without a suspicion`;
    }
    for (const name of states.suspicions.keys()) {
      const state = members.get(name)?.state ?? "suspect";
      if (state !== "suspect") return `at ${node}, ${name} is ${state} with a suspicion`;
    }
    return undefined;
  }
}

class CountsMatch implements Invariant<Serf> {
  readonly name = "gossip-I5";
  readonly sentence = "a table's counts match its records";

  check(node: NodeId, { swim: { members } }: Serf): string | undefined {
    let [known, present] = [members.base.records.length, members.base.present];
    for (const { initial, record } of members.differences()) {
      if (initial !== undefined) known--;
      if (initial !== undefined && isPresent(initial)) present--;
      if (record !== undefined) known++;
      if (record !== undefined && isPresent(record)) present++;
    }
    if (present === members.present && known === members.known) return undefined;
    return `${node} counts ${members.known} members, ${members.present} of them present`;
  }
}

class HealthIsBounded implements Invariant<Serf> {
  readonly name = "gossip-I6";
  readonly sentence = "the health score is at least 0 and below awarenessMax";

  check(node: NodeId, { swim }: Serf): string | undefined {
    const { score, max } = swim.states.awareness;
    return score >= 0 && score < max ? undefined : `${node} has health score ${score}`;
  }
}
