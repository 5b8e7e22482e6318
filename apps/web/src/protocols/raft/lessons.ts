/** Lessons about Raft, in the order in which a beginner reads them. */

import type { Lesson } from "../lesson.ts";
import { election, splitVote, upToDate, voteOnDisk } from "./lessons-elections.ts";
import { jointConsensus, leaseRead } from "./lessons-leaders.ts";
import { commit, cutOff, figure8, noMajority, slowDisks, staleRead } from "./lessons-logs.ts";

export const LESSONS: readonly Lesson[] = [
  election,
  commit,
  upToDate,
  noMajority,
  splitVote,
  cutOff,
  slowDisks,
  voteOnDisk,
  staleRead,
  leaseRead,
  figure8,
  jointConsensus,
];
