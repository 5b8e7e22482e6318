/**
 * The workload for a replicated log of any consensus engine. It creates the clients' requests, and checks the responses
 * against the committed entries. The engine's own invariants are checked in the same run. The cost of checking a step
 * depends only on what has changed since the node's last step.
 */

import type {
  Entry,
  LogOutput,
  LogRequest,
  LogResponse,
  LogVocabulary,
  ObservedLog,
  OrderedLog,
} from "@quorate/consensus";
// Import this file directly rather than through the package's index. The index would make the lab's web page load the
// replica and all three consensus engines before it can show anything.
import { members } from "@quorate/consensus/quorum";
import type { Broken, NodeId, Random } from "@quorate/kernel";
import type { Settled, Workload, RunView } from "@quorate/lab";

import { BoundedHistory } from "../bounded-history.ts";
import { Operations } from "./operations.ts";
import { LogMaintenance } from "./maintenance.ts";

/**
 * The checker keeps this many committed entries beyond its other needs, so that it can still verify a response that
 * arrives late. The log never grows by this much before a client times out.
 */
const ANSWERED_ENTRIES = 4_096;

export interface LogWorkloadOptions<W extends LogVocabulary> {
  /** Whether leaders serve reads under leases. */
  readonly leases: boolean;
  readonly keepEntries: number;
  /** The voters to which clients try to reconfigure the cluster; see {@link Operations}. */
  readonly successors?: readonly NodeId[] | undefined;
  /** Maps one of the engine's diagnostic events (notes) to the name of a coverage point, if it reaches one. */
  markOf(note: W["Note"]): string | undefined;
}

export class LogWorkload<W extends LogVocabulary, P extends OrderedLog<W> & ObservedLog> implements Workload<W, P> {
  private readonly simulation: RunView<W, P>;
  private readonly options: LogWorkloadOptions<W>;
  /** The entry that was committed first at each index. */
  private readonly committed: BoundedHistory<Entry>;
  private readonly maintenance: LogMaintenance<W, P>;
  private readonly operations: Operations;
  /** The nodes that currently act as leaders, sorted by descending term. */
  private leading: NodeId[] = [];
  private wasElected = false;

  constructor(simulation: RunView<W, P>, nodes: readonly NodeId[], options: LogWorkloadOptions<W>) {
    const { keepEntries, leases, successors } = options;
    this.simulation = simulation;
    this.options = options;
    // Remember the entries back to a node's second-to-last checkpoint. The node restarts from that one if it crashes
    // while writing the last.
    this.committed = new BoundedHistory(4 * keepEntries + ANSWERED_ENTRIES);
    this.maintenance = new LogMaintenance(simulation, keepEntries);
    this.operations = new Operations(simulation, nodes, leases, successors);
  }

  stopped(node: NodeId, _kept: number, lost: number): void {
    if (lost > 0) this.simulation.mark("lost-writes");
    this.leading = this.leading.filter((each) => each !== node);
  }

  noted(_node: NodeId, note: W["Note"]): void {
    if (note.type === "elected") {
      this.simulation.mark(this.wasElected ? "re-elected" : "elected");
      this.wasElected = true;
    }
    if (note.type === "damaged") this.simulation.mark("sectors-lost");
    if (note.type === "repaired") this.simulation.mark("repaired");
    const mark = this.options.markOf(note);
    if (mark !== undefined) this.simulation.mark(mark);
  }

  output(node: NodeId, output: LogOutput): void {
    this.maintenance.onOutput(node, output);
  }

  checkpoint(_node: NodeId, log: P): readonly W["Record"][] | undefined {
    return this.maintenance.checkpoint(log, log.log.base.index);
  }

  stepped(node: NodeId, log: P): Broken | undefined {
    const leads = log.role === "leader";
    if (leads !== this.leading.includes(node)) {
      this.leading = this.leading.filter((each) => each !== node);
      if (leads) this.leading.unshift(node);
      else if (log.lastIndex > log.commitIndex) this.simulation.mark("deposed-with-tail");
    }
    return log.commitIndex > this.committed.last ? this.advanced(log) : undefined;
  }

  /** Records the entries that this node is the first to commit. */
  private advanced({ term, commitIndex, log }: P): Broken | undefined {
    while (this.committed.last < commitIndex) {
      const entry = log.at(this.committed.last + 1);
      if (entry.term < term) this.simulation.mark("inherited");
      const broken = this.operations.committed(this.committed.push(entry), entry);
      if (broken !== undefined) return broken;
    }
    return undefined;
  }

  ask(op: number, random: Random, node: NodeId, words?: readonly string[]): LogRequest {
    return this.operations.ask(op, random, node, words);
  }

  answered(op: number, response: LogResponse): Settled {
    return this.operations.answered(op, response, this.committed);
  }

  abandoned(op: number): void {
    this.operations.abandoned(op);
  }

  leaders(): readonly NodeId[] {
    return this.leading;
  }

  leaseHolders(): readonly NodeId[] {
    return this.leading;
  }

  missing(core: readonly NodeId[]): string | undefined {
    const [leader, ...others] = this.leading.filter((node) => core.includes(node));
    if (leader === undefined) return "there is no leader";
    if (others.length > 0) return `${[leader, ...others].join(" and ")} lead`;
    const { term, commitIndex, lastIndex, configuration } = this.simulation.process(leader)!;
    const present = members(configuration);
    if (commitIndex !== lastIndex) return `${leader} has committed ${commitIndex} of ${lastIndex}`;
    for (const node of core) {
      if (!present.includes(node)) continue;
      const log = this.simulation.process(node);
      if (log === undefined) return `${node} is down`;
      if (log.term !== term) return `${node} is in term ${log.term}, ${leader} leads term ${term}`;
      if (log.commitIndex === commitIndex) continue;
      return `${node} has committed ${log.commitIndex} of ${commitIndex}`;
    }
    return undefined;
  }

  history(): string {
    return this.operations.history();
  }
}
