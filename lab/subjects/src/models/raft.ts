/** Models of Raft. The invariants are in `raft/invariants.ts`; nodes are symmetric. */

import {
  raftDefaults,
  Raft,
  type RaftConfig,
  raftFormat,
  raftInvariants,
  type RaftVocabulary,
} from "@quorate/consensus/raft";

import { type LogEngine, type LogModel, logModel, type LogParameters } from "./log.ts";

/** Creates the process of a node, possibly of a class with a planted bug. */
export type CreateRaft = (config: RaftConfig) => Raft;

const RAFT: LogEngine<RaftVocabulary, Raft, RaftConfig> = {
  invariants: raftInvariants,
  format: raftFormat(),
  settings(initial, appendBytes) {
    const config = raftDefaults(initial);
    // Turn off the option that makes one of two tied candidates abandon its pre-vote. The search misses nothing by
    // that, because it already covers the case that the candidate's answers are lost, which has the same effect.
    return { ...config, appendBytes: appendBytes ?? config.appendBytes, breaksTies: false };
  },
  make: (config) => new Raft(config),
  leaders: ["append", "heartbeat"],
  markOf: (note) => (note.type === "campaigning" && note.pre ? "preVoting" : note.type),
  marks: ["preVoting", "campaigning", "elected"],
  isSymmetric: true,
};

export function raftModel(parameters: LogParameters, create?: CreateRaft): LogModel<RaftVocabulary, Raft> {
  return logModel(RAFT, parameters, create);
}
