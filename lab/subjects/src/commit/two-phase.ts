/** Describes two-phase commit to the simulator. Parameters select its variants. */

import { type Presumption, TwoPhaseCommit, type TwoPhaseConfig } from "@quorate/commit";
import type { Subject } from "@quorate/lab";

import type { Site, SiteVocabulary } from "./site.ts";
import { commitSubject } from "./subject.ts";
import { twoPhaseBugs } from "./two-phase-bugs.ts";

export type { Done, Site, SiteRecord } from "./site.ts";

/** The variants of two-phase commit. The `presumption` parameter is an index into this list. */
export const PRESUMPTIONS: readonly Presumption[] = ["abort", "commit", "nothing"];

export const twoPhase: Subject<SiteVocabulary, Site> = commitSubject<Partial<TwoPhaseConfig>>({
  name: "two-phase",
  summary: "two-phase commit, with each presumption and with cooperative termination",
  parameters: {
    presumption: {
      summary: "presumption: 0 abort, 1 commit, 2 nothing",
      fallback: 0,
      min: 0,
      max: 2,
      swarm: [0, 1, 2],
    },
    cooperative: { summary: "1: participants in doubt ask each other", fallback: 0, min: 0, max: 1, swarm: [0, 1] },
  },
  bugs: twoPhaseBugs,
  configure: (settings, common) => ({
    ...common,
    presumption: PRESUMPTIONS[settings["presumption"]!]!,
    cooperative: settings["cooperative"] === 1,
  }),
  make: (config) => new TwoPhaseCommit(config),
});
