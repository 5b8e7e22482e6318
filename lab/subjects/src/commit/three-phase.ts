/** Describes three-phase commit to the simulator. */

import { ThreePhaseCommit, type ThreePhaseConfig } from "@quorate/commit";
import type { Subject } from "@quorate/lab";

import type { Site, SiteVocabulary } from "./site.ts";
import { commitSubject } from "./subject.ts";
import { threePhaseBugs } from "./three-phase-bugs.ts";

export const threePhase: Subject<SiteVocabulary, Site> = commitSubject<Partial<ThreePhaseConfig>>({
  name: "three-phase",
  summary: "three-phase commit, with quorums or in Skeen's original version",
  parameters: {
    quorum: {
      summary:
        "1: decisions need quorums; 0: participants without a response are assumed to have crashed, which is not safe",
      fallback: 1,
      min: 0,
      max: 1,
    },
  },
  bugs: threePhaseBugs,
  configure: (settings, common) => ({ ...common, quorum: settings["quorum"] === 1 }),
  make: (config) => new ThreePhaseCommit(config),
});
