/** Describes Paxos Commit to the simulator. The first 2F+1 nodes are the acceptors. */

import { PaxosCommit, type PaxosCommitConfig } from "@quorate/commit";
import type { Subject } from "@quorate/lab";

import { paxosCommitBugs } from "./paxos-commit-bugs.ts";
import type { Site, SiteVocabulary } from "./site.ts";
import { commitSubject } from "./subject.ts";

export const paxosCommit: Subject<SiteVocabulary, Site> = commitSubject<PaxosCommitConfig>({
  name: "paxos-commit",
  summary: "Paxos Commit: each vote is decided by an instance of Paxos",
  parameters: {
    faults: {
      summary: "F, of 2F+1 acceptors; fewer if there are not so many nodes",
      fallback: 1,
      min: 0,
      max: 4,
      swarm: [0, 1],
    },
    fast: { summary: "1: acceptors send directly to the participants", fallback: 0, min: 0, max: 1, swarm: [0, 1] },
  },
  bugs: paxosCommitBugs,
  configure: (settings, common, nodes) => {
    const faults = Math.min(settings["faults"]!, Math.floor((nodes.length - 1) / 2));
    return { ...common, acceptors: nodes.slice(0, 2 * faults + 1), fast: settings["fast"] === 1 };
  },
  make: (config) => new PaxosCommit(config),
});
