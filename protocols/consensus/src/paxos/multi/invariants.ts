/**
 * Invariants of Multi-Paxos, as protocols/consensus/src/paxos/PROTOCOL.md numbers them. Those without a check are
 * asserted by the class.
 */

import { BoundedMap, type Invariant, type NodeId } from "@quorate/kernel";

import { type Configuration, type Entry, type Index, sameEntry } from "../../log/entry.ts";
import { CommittedIsHeld, CompactedIsCommitted, StateMachineSafety } from "../../log/invariants.ts";
import { type Ballot, ballotText, isHigher } from "../ballot.ts";
import type { MultiPaxos } from "./multi-paxos.ts";
import { isQuorumFor, MAJORITIES, type QuorumSizes } from "./quorums.ts";

/** Number of ballots to remember. Must exceed the number of ballots that separate any two nodes' promises. */
const BALLOTS = 1_000;
/** Number of slots to remember. Must exceed how far a node can lag before it is sent a snapshot. */
const SLOTS = 4_000;

/** Creates the invariants for one run. */
export function paxosInvariants(): readonly Invariant<MultiPaxos>[] {
  return [
    new StateMachineSafety("paxos-J1", "one value is chosen for a slot", "round"),
    { name: "paxos-J2", sentence: "promised ballots never decrease" },
    new OneLeader(),
    new CommittedIsHeld("paxos-J4", "a node holds every value that it knows to be chosen"),
    new ProposedOnce(),
    { name: "paxos-J6", sentence: "nothing is accepted in a higher ballot than the one promised" },
    new CompactedIsCommitted("paxos-J7", "only chosen slots are compacted"),
    { name: "paxos-J8", sentence: "only rounds of heartbeats that were sent are answered" },
    new ChosenIsProposed(),
    new ChosenIsDurable(),
  ];
}

/** A ballot has one leader. */
class OneLeader implements Invariant<MultiPaxos> {
  readonly name = "paxos-J3";
  readonly sentence = "a ballot has one leader";
  private readonly leaders: BoundedMap<string, NodeId> = new BoundedMap(BALLOTS);

  check(node: NodeId, { role, promised }: MultiPaxos): string | undefined {
    if (role !== "leader") return undefined;
    const ballot = ballotText(promised);
    const leader = this.leaders.get(ballot);
    if (leader === undefined) this.leaders.set(ballot, node);
    if (leader === undefined || leader === node) return undefined;
    return `${leader} and ${node} both lead in ballot ${ballot}`;
  }
}

/** An invariant that is checked for each value that an acceptor accepts. */
abstract class OfAcceptances implements Invariant<MultiPaxos> {
  abstract readonly name: string;
  abstract readonly sentence: string;
  /** For each node and each slot that is not chosen yet, the ballot whose acceptance has already been checked. */
  private readonly checked: Map<NodeId, Map<Index, Ballot>> = new Map();

  check(node: NodeId, { log, commitIndex }: MultiPaxos, restarted: boolean): string | undefined {
    let checked = this.checked.get(node);
    if (checked === undefined || restarted) this.checked.set(node, (checked = new Map()));
    for (const index of checked.keys()) if (index <= commitIndex) checked.delete(index);
    for (let index = commitIndex + 1; index <= log.lastIndex; index++) {
      const ballot = log.ballotAt(index);
      if (ballot === undefined || ballot === checked.get(index)) continue;
      checked.set(index, ballot);
      const broken = this.accepted(node, index, ballot, log.at(index));
      if (broken !== undefined) return broken;
    }
    return undefined;
  }

  protected abstract accepted(node: NodeId, index: Index, ballot: Ballot, entry: Entry): string | undefined;
}

/** A ballot proposes one value for a slot. */
class ProposedOnce extends OfAcceptances {
  readonly name = "paxos-J5";
  readonly sentence = "one value is proposed for a slot in a ballot";
  private readonly proposed: BoundedMap<string, Entry> = new BoundedMap(SLOTS);

  protected accepted(node: NodeId, index: Index, ballot: Ballot, entry: Entry): string | undefined {
    const name = `${ballotText(ballot)} ${index}`;
    const first = this.proposed.get(name);
    if (first === undefined) this.proposed.set(name, entry);
    if (first === undefined || sameEntry(first, entry)) return undefined;
    return `${node} accepts a second value in ballot ${ballotText(ballot)} for slot ${index}`;
  }
}

interface Value {
  readonly ballot: Ballot;
  readonly entry: Entry;
}

/** Checks that once a value is chosen for a slot, every higher ballot proposes that value there (Lamport 2001, P2c). */
class ChosenIsProposed extends OfAcceptances {
  readonly name = "paxos-J9";
  readonly sentence = "once a value is chosen for a slot, every higher ballot proposes it there";
  /**
   * For each chosen slot, its value and a ballot. The ballot is taken from the first node that learned that the slot is
   * chosen: it is the one in which that node had accepted the value.
   */
  private readonly chosen: BoundedMap<Index, Value> = new BoundedMap(SLOTS);
  private lastChosen: Index = 0;
  /** For each slot, the value accepted in the highest ballot. */
  private readonly highest: BoundedMap<Index, Value> = new BoundedMap(SLOTS);

  override check(node: NodeId, paxos: MultiPaxos, restarted: boolean): string | undefined {
    const { log, commitIndex } = paxos;
    while (this.lastChosen < commitIndex) {
      const index = ++this.lastChosen;
      const ballot = log.ballotAt(index);
      if (ballot === undefined) continue;
      const chosen = { ballot, entry: log.at(index) };
      this.chosen.set(index, chosen);
      const broken = this.compare(index, chosen, this.highest.get(index));
      if (broken !== undefined) return broken;
    }
    return super.check(node, paxos, restarted);
  }

  protected accepted(_node: NodeId, index: Index, ballot: Ballot, entry: Entry): string | undefined {
    const accepted = { ballot, entry };
    const highest = this.highest.get(index);
    if (highest === undefined || isHigher(ballot, highest.ballot)) this.highest.set(index, accepted);
    return this.compare(index, this.chosen.get(index), accepted);
  }

  private compare(index: Index, chosen?: Value, accepted?: Value): string | undefined {
    if (chosen === undefined || accepted === undefined) return undefined;
    const isLower = isHigher(chosen.ballot, accepted.ballot);
    if (isLower || sameEntry(chosen.entry, accepted.entry)) return undefined;
    return `ballot ${ballotText(accepted.ballot)} proposes another value for slot ${index} than was chosen in ${ballotText(chosen.ballot)}`;
  }
}

/** Chosen values survive crashes. */
class ChosenIsDurable implements Invariant<MultiPaxos> {
  readonly name = "paxos-J10";
  readonly sentence = "a chosen value is on the disks of an accept quorum";
  private last: { readonly index: Index; readonly ballot: Ballot; readonly voters: Configuration } | undefined;
  private quorums: QuorumSizes = MAJORITIES;

  check(_node: NodeId, { commitIndex: index, log, quorums }: MultiPaxos): undefined {
    if (index <= (this.last?.index ?? 0)) return;
    const ballot = log.ballotAt(index);
    const voters = log.control.before(index);
    if (ballot === undefined || voters === undefined) return;
    this.last = { index, ballot, voters };
    this.quorums = quorums;
  }

  checkDisks(recovered: (node: NodeId) => MultiPaxos): string | undefined {
    if (this.last === undefined) return undefined;
    const { index, ballot, voters } = this.last;
    const holds = (node: NodeId): boolean => {
      const { log } = recovered(node);
      const accepted = log.ballotAt(index) ?? log.lost.get(index);
      return index <= log.base.index || (accepted !== undefined && !isHigher(ballot, accepted));
    };
    if (isQuorumFor("accept", voters, this.quorums, holds)) return undefined;
    const holders = voters.voters.filter(holds).join(" ") || "no node";
    return `slot ${index} is chosen in ballot ${ballotText(ballot)}, and on the disk of ${holders}`;
  }
}
