/**
 * Builds the simulator's description (`Subject`) of a replicated log. This file has the part that Raft, Multi-Paxos and
 * Zab share.
 */

import type { Engine, LeaderSettings, LogVocabulary, ObservedLog, OrderedLog } from "@quorate/consensus";
import type { Format, Invariant, NodeId } from "@quorate/kernel";
import { type Mark, type Parameters, type Settings, type Subject, substitution } from "@quorate/lab";

import { CLIENT_INVARIANTS, CLIENT_MARKS, DAMAGE_MARKS } from "./client-invariants.ts";
import { acceptsOldCopies, type Planted, stopping } from "./planted.ts";
import { KEEP_ENTRIES, LEADER_PARAMETERS, leaderSettings, NODES, nodesOf, recoveryMs, tolerance } from "./settings.ts";
import { LogWorkload } from "./workload.ts";

/** The parts that differ between the logs. `C` is the configuration of the class `P`. */
export interface LogSpec<W extends LogVocabulary, P, C extends LeaderSettings> {
  readonly name: string;
  readonly summary: string;
  /** The protocol's own parameters, in addition to those that all leader-based logs have. */
  readonly parameters?: Parameters;
  readonly marks: readonly Mark[];
  readonly bugs: readonly Planted<C, P>[];
  /** The ids of the rules that correct nodes' messages obey. A node must reject a message that violates one. */
  readonly messageRules: readonly string[];
  /**
   * The invariants that the planted bug `accepts-old-copies` may break. With that bug, nodes accept a peer whose disk
   * was rolled back to an older copy.
   */
  readonly oldCopyBreaks: readonly string[];
  readonly format: Format<W, P & OrderedLog<W>>;
  readonly engine: Pick<Engine<W>, "messages" | "placeholderOf">;
  invariants(this: void): readonly Invariant<P>[];
  /**
   * Builds the protocol's configuration. `common` has the settings that all logs share, and `settings` all of the run's
   * parameters.
   */
  configure(nodes: readonly NodeId[], common: ReturnType<typeof leaderSettings>, settings: Settings): C;
  /** The voters that replace the initial ones. Default: the initial ones stay. */
  successors?(this: void, nodes: readonly NodeId[], settings: Settings): readonly NodeId[] | undefined;
  /** Size of the largest quorum; default: a majority. */
  largestQuorum?(this: void, config: C): number | undefined;
  create(this: void, config: C): P;
  /** Maps a diagnostic event (note) to the name of a coverage point, if it reaches one. */
  markOf(this: void, note: W["Note"]): string | undefined;
}

export function logSubject<W extends LogVocabulary, P extends OrderedLog<W> & ObservedLog, C extends LeaderSettings>(
  spec: LogSpec<W, P, C>,
): Subject<W, P> {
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
      // While the voters are being replaced, a decision may need nodes of both the old and the new set, so no node may
      // be lost.
      const quorum = successors === undefined ? (spec.largestQuorum?.(config) ?? majority) : nodes.length;
      const create = bugs.find((each) => each.bug.name === bug)?.make ?? spec.create;
      const { markOf } = spec;
      const options = { leases: config.leaseReads, keepEntries: settings["keepEntries"]!, successors, markOf };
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
