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
    // Turn off the breaking of ties between candidates. The model loses no runs by that, because abandoning a pre-vote
    // has the same effect as losing its answers.
    return { ...config, appendBytes: appendBytes ?? config.appendBytes, breaksTies: false };
  },
  make: (config) => new Raft(config),
  leaders: ["append", "heartbeat"],
  markOf: (note) => (note.type === "campaigning" && note.pre ? "askingAround" : note.type),
  marks: ["askingAround", "campaigning", "elected"],
  isSymmetric: true,
};

export function raftModel(
  parameters: LogParameters,
  create?: CreateRaft,
): LogModel<RaftVocabulary, Raft> {
  return logModel(RAFT, parameters, create);
}
