/** The common part of the lab's subjects for Raft, Multi-Paxos and Zab. */

import type {
  Engine,
  LeaderSettings,
  LogVocabulary,
  ObservedLog,
  OrderedLog,
} from "@quorate/consensus";
import type { Format, Invariant, NodeId } from "@quorate/kernel";
import {
  type Mark,
  type Parameters,
  type Settings,
  type Subject,
  substitution,
} from "@quorate/lab";

import { CLIENT_INVARIANTS, CLIENT_MARKS, DAMAGE_MARKS } from "./client-invariants.ts";
import { acceptsOldCopies, type Planted, stopping } from "./planted.ts";
import {
  KEEP_ENTRIES,
  LEADER_PARAMETERS,
  leaderSettings,
  NODES,
  nodesOf,
  recoveryMs,
  tolerance,
} from "./settings.ts";
import { LogWorkload } from "./workload.ts";

/** The parts that differ between the logs. `C` is the configuration of the class `P`. */
export interface LogSpec<W extends LogVocabulary, P, C extends LeaderSettings> {
  readonly name: string;
  readonly summary: string;
  /** Parameters besides those of all logs with a leader. */
  readonly parameters?: Parameters;
  readonly marks: readonly Mark[];
  readonly bugs: readonly Planted<C, P>[];
  /** Rules about messages of correct nodes. A message that violates one is rejected. */
  readonly messageRules: readonly string[];
  /** Invariants one of which is violated if nodes accept one on an older copy of its disk. */
  readonly oldCopyBreaks: readonly string[];
  readonly format: Format<W, P & OrderedLog<W>>;
  readonly engine: Pick<Engine<W>, "messages" | "placeholderOf">;
  invariants(this: void): readonly Invariant<P>[];
  /** The configuration, from the common part of the settings and all of them. */
  configure(
    nodes: readonly NodeId[],
    common: ReturnType<typeof leaderSettings>,
    settings: Settings,
  ): C;
  /** The voters that replace the initial ones. Default: the initial ones stay. */
  successors?(
    this: void,
    nodes: readonly NodeId[],
    settings: Settings,
  ): readonly NodeId[] | undefined;
  /** Size of the largest quorum; default: a majority. */
  largestQuorum?(this: void, config: C): number | undefined;
  create(this: void, config: C): P;
  /** The name of the mark that a note counts for. */
  markOf(this: void, note: W["Note"]): string | undefined;
}

export function logSubject<
  W extends LogVocabulary,
  P extends OrderedLog<W> & ObservedLog,
  C extends LeaderSettings,
>(spec: LogSpec<W, P, C>): Subject<W, P> {
  const oldCopies = acceptsOldCopies(...spec.oldCopyBreaks);
  const bugs = [...spec.bugs, ...stopping(spec.messageRules, (config: C) => spec.create(config))];
  return {
    name: spec.name,
    version: 1,
    summary: spec.summary,
    parameters: { nodes: NODES, ...spec.parameters, ...LEADER_PARAMETERS, ...KEEP_ENTRIES },
    invariants: () => [...spec.invariants(), ...CLIENT_INVARIANTS],
    marks: [...spec.marks, ...DAMAGE_MARKS, ...CLIENT_MARKS],
    bugs: [...bugs.map(({ bug }) => bug), oldCopies],
    format: spec.format,
    messages: spec.engine.messages,
    placeholderOf: substitution(spec.engine.placeholderOf),
    open: (settings, bug) => {
      const nodes = nodesOf(settings);
      const config = spec.configure(nodes, leaderSettings(settings), settings);
      const successors = spec.successors?.(nodes, settings);
      const majority = (nodes.length >> 1) + 1;
      // While the voters are replaced, a decision may need nodes of both groups, and so any node.
      const quorum =
        successors === undefined ? (spec.largestQuorum?.(config) ?? majority) : nodes.length;
      const create = bugs.find((each) => each.bug.name === bug)?.make ?? spec.create;
      const { markOf } = spec;
      const options = {
        leases: config.leaseReads,
        keepEntries: settings["keepEntries"]!,
        successors,
        markOf,
      };
      return {
        nodes,
        tolerates: tolerance(nodes.length - quorum, config),
        releases: 1,
        acceptsOldCopies: bug === oldCopies.name,
        recoveryMs: recoveryMs(config),
        create: () => create(config),
        workload: (run) => new LogWorkload(run, nodes, options),
      };
    },
  };
}
