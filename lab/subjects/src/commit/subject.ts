/**
 * Builds the simulator's description (`Subject`) of a commit protocol. This file has the part that all of these
 * protocols share.
 */

import { type CommitConfig, commitInvariants, type CommitNode } from "@quorate/commit";
import type { NodeId } from "@quorate/kernel";
import type { Cluster, Parameters, Settings, Subject } from "@quorate/lab";

import type { Planted } from "../log/planted.ts";
import { Site, siteFormat, type SiteVocabulary, type Votes } from "./site.ts";
import { CommitWorkload, MARKS } from "./workload.ts";

/** What the simulator needs to know about one commit protocol, beyond what all of them share. */
export interface CommitProtocol<C> {
  readonly name: string;
  readonly summary: string;
  readonly parameters: Parameters;
  readonly bugs: readonly Planted<C, CommitNode>[];
  configure(settings: Settings, common: CommitConfig, nodes: readonly NodeId[]): C;
  make(config: C): CommitNode;
}

/** The votes from which resource managers pick. Nearly all are yes, so that most transactions commit. */
const VOTES: Votes = [...Array.from({ length: 17 }, () => "yes" as const), "no", "readOnly"];

export function commitSubject<C>(protocol: CommitProtocol<C>): Subject<SiteVocabulary, Site> {
  const { name, summary, parameters, bugs } = protocol;
  return {
    name,
    version: 1,
    summary,
    parameters: {
      nodes: { summary: "how many nodes", fallback: 3, min: 1, max: 9, swarm: [2, 3, 5] },
      checkpointRecords: {
        summary: "number of records after which a checkpoint is offered",
        fallback: 100,
        min: 1,
        max: 1_000_000,
        swarm: [10, 100, 1_000],
      },
      // Among nodes with the same `voteMs`, a participant rarely takes over while the coordinator still collects votes
      // (commit-P8). Safety must not depend on that, so this parameter makes it common.
      impatient: {
        summary: "1: every second node gives up on the votes after a tenth of the others' time",
        fallback: 0,
        min: 0,
        max: 1,
        swarm: [0, 1],
      },
      ...parameters,
    },
    invariants: commitInvariants,
    marks: MARKS,
    bugs: bugs.map(({ bug }) => bug),
    format: siteFormat,
    open: (settings, bug) => open(protocol, settings, bug),
  };
}

function open<C>(
  protocol: CommitProtocol<C>,
  settings: Settings,
  bug: string | undefined,
): Cluster<SiteVocabulary, Site> {
  const nodes = Array.from({ length: settings["nodes"]! }, (_, i) => `n${i + 1}`);
  const checkpointRecords = settings["checkpointRecords"]!;
  const planted = protocol.bugs.find((each) => each.bug.name === bug);
  const make = (node: NodeId): CommitNode => {
    const voteMs = settings["impatient"] === 1 && nodes.indexOf(node) % 2 === 1 ? 100 : 1_000;
    const common = { voteMs, retryMs: 200, maxUnfinished: 50, openMs: 60_000, checkpointRecords };
    const config = protocol.configure(settings, common, nodes);
    return planted?.make(config) ?? protocol.make(config);
  };
  return {
    nodes,
    // No node may be lost, because a transaction needs all of its participants. Clocks may drift and jump, because they
    // only drive timeouts.
    tolerates: { lost: 0, driftPermille: 100, clockSteps: true, wipe: false },
    releases: 1,
    recoveryMs: 10_000,
    create: (node) => new Site(make(node), VOTES),
    workload: (simulation) => new CommitWorkload(simulation, nodes),
  };
}
