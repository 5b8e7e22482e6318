/**
 * Invariants that every replicated log has, whatever its engine. Each engine lists them in its `invariants.ts`, with
 * the names and terms of its paper.
 */

import { BoundedMap, type Invariant, type NodeId } from "@quorate/kernel";

import { type Configuration, type Entry, type Index, sameEntry, type Term } from "./entry.ts";
import type { Role } from "./ordered-log.ts";
import type { Hierarchy } from "../membership/hierarchy.ts";
import { isQuorum } from "../membership/quorum.ts";

/** The fields of a process that these invariants read. */
export interface ObservedLog {
  readonly role: Role;
  readonly term: Term;
  readonly commitIndex: Index;
  readonly configuration: Configuration;
  /** The groups and weights of hierarchical quorums, or undefined if quorums are majorities. */
  readonly hierarchy?: Hierarchy | undefined;
  /** Entries that the disk has lost and that have not been received again. */
  readonly damaged?: ReadonlySet<Index> | undefined;
  readonly log: {
    /** The last entry that was compacted. */
    readonly base: { readonly index: Index };
    readonly lastIndex: Index;
    at(index: Index): Entry;
    termAt(index: Index): Term | undefined;
  };
}

/** Number of terms to remember. Must exceed the difference between the terms of any two nodes. */
const TERMS = 1_000;
/**
 * Number of committed entries that the checks remember. It must exceed how far a node can lag before it is sent a
 * snapshot.
 */
const ENTRIES = 10_000;

abstract class LogInvariant {
  readonly name: string;
  readonly sentence: string;
  /** What the engine's paper calls a term, such as "epoch". Used in the descriptions of violations. */
  protected readonly word: string;

  constructor(name: string, sentence: string, word: "term" | "epoch" | "round" = "term") {
    this.name = name;
    this.sentence = sentence;
    this.word = word;
  }
}

/** Election safety (Raft §5.2): a term has at most one leader. */
export class ElectionSafety extends LogInvariant implements Invariant<ObservedLog> {
  private readonly leaders: BoundedMap<Term, NodeId> = new BoundedMap(TERMS);

  check(node: NodeId, { role, term }: ObservedLog): string | undefined {
    if (role !== "leader") return undefined;
    const leader = this.leaders.get(term);
    if (leader === undefined) this.leaders.set(term, node);
    if (leader === undefined || leader === node) return undefined;
    return `${leader} and ${node} both lead ${this.word} ${term}`;
  }
}

/** A node holds every entry that it knows to be committed, or has compacted it. */
export class CommittedIsHeld extends LogInvariant implements Invariant<ObservedLog> {
  check(node: NodeId, { commitIndex, log }: ObservedLog): string | undefined {
    if (commitIndex <= log.lastIndex) return undefined;
    return `${node} commits up to ${commitIndex}; its log ends at ${log.lastIndex}`;
  }
}

/** Only committed entries are compacted. */
export class CompactedIsCommitted extends LogInvariant implements Invariant<ObservedLog> {
  check(node: NodeId, { commitIndex, log }: ObservedLog): string | undefined {
    if (log.base.index <= commitIndex) return undefined;
    return `${node} has compacted up to ${log.base.index} and committed up to ${commitIndex}`;
  }
}

/** State machine safety (Raft §5.4.3): no two nodes commit different entries at one index. */
export class StateMachineSafety extends LogInvariant implements Invariant<ObservedLog> {
  /** For each index, the entry of the first node that committed it. The other nodes' entries are compared with it. */
  private readonly committed: BoundedMap<Index, Entry> = new BoundedMap(ENTRIES);
  private lastIndex: Index = 0;
  /** For each node, the last index that was checked since the node started. */
  private readonly checked: Map<NodeId, Index> = new Map();

  check(node: NodeId, process: ObservedLog, restarted: boolean): string | undefined {
    const { commitIndex, log } = process;
    const checked = restarted ? 0 : this.checked.get(node)!;
    if (commitIndex === checked && !restarted) return undefined;
    this.checked.set(node, commitIndex);
    for (let index = Math.max(checked, log.base.index) + 1; index <= commitIndex; index++) {
      const entry = log.at(index);
      const first = this.committed.get(index);
      if (index > this.lastIndex) {
        this.committed.set(index, entry);
        this.lastIndex = index;
      } else if (first !== undefined && !sameEntry(first, entry)) {
        return `${node} commits an entry of ${this.word} ${entry.term} at ${index}, where one of ${this.word} ${first.term} was committed`;
      }
    }
    return undefined;
  }
}

/** Leader completeness (Raft §5.4): a leader's log has every entry that was committed in an earlier term. */
export class LeaderCompleteness extends LogInvariant implements Invariant<ObservedLog> {
  /**
   * For each term, the last entry that was committed during that term. Sorted by term, and the indices increase, too.
   */
  private readonly committed: { readonly term: Term; readonly index: Index; readonly entryTerm: Term }[] = [];

  check(node: NodeId, process: ObservedLog): string | undefined {
    const { role, term, log } = process;
    this.remember(process);
    if (role !== "leader") return undefined;
    const last = this.committed.findLast((each) => each.term < term);
    if (last === undefined || last.index <= log.base.index) return undefined;
    if (log.termAt(last.index) === last.entryTerm) return undefined;
    return `${node} leads ${this.word} ${term} without entry ${last.index} of ${this.word} ${last.entryTerm}, which is committed`;
  }

  private remember({ term, commitIndex: index, log }: ObservedLog): void {
    if (index <= (this.committed.at(-1)?.index ?? 0)) return;
    const entryTerm = log.termAt(index);
    if (entryTerm === undefined) return;
    while (this.committed.length > 0 && this.committed.at(-1)!.term >= term) this.committed.pop();
    this.committed.push({ term, index, entryTerm });
    if (this.committed.length > TERMS) this.committed.shift();
  }
}

/** A node that has lost entries from its disk does not lead, and does not commit at or beyond a lost entry. */
export class LostIsUnknown extends LogInvariant implements Invariant<ObservedLog> {
  check(node: NodeId, { role, term, commitIndex, damaged }: ObservedLog): string | undefined {
    if (damaged === undefined || damaged.size === 0) return undefined;
    if (role === "leader") return `${node} leads ${this.word} ${term} and lacks entries ${[...damaged].join(" ")}`;
    const lost = [...damaged].find((index) => index <= commitIndex);
    if (lost === undefined) return undefined;
    return `${node} commits up to ${commitIndex} and lacks entry ${lost}`;
  }
}

/** A committed entry is on the disks of a quorum, so that it survives crashes. */
export class CommittedIsDurable extends LogInvariant implements Invariant<ObservedLog> {
  private last: { readonly index: Index; readonly term: Term } | undefined;
  private configuration: Configuration | undefined;
  private hierarchy: Hierarchy | undefined;

  check(_node: NodeId, process: ObservedLog): undefined {
    const { commitIndex: index, configuration, hierarchy, log } = process;
    if (index <= (this.last?.index ?? 0)) return;
    const term = log.termAt(index);
    if (term === undefined) return;
    this.last = { index, term };
    this.configuration = configuration;
    this.hierarchy = hierarchy;
  }

  checkDisks(recovered: (node: NodeId) => ObservedLog): string | undefined {
    const { last, configuration, hierarchy } = this;
    if (last === undefined || configuration === undefined) return undefined;
    const holds = (node: NodeId): boolean => this.holds(recovered(node), last.index, last.term);
    if (isQuorum(configuration, holds, hierarchy)) return undefined;
    const holders = configuration.voters.filter(holds).join(" ") || "no node";
    return `entry ${last.index} of ${this.word} ${last.term} is committed, and on the disk of ${holders}`;
  }

  protected holds({ log }: ObservedLog, index: Index, term: Term): boolean {
    return index <= log.base.index || log.termAt(index) === term;
  }
}
