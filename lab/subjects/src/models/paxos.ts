/** Models of Multi-Paxos. Ballots of one round are ordered by the names of nodes, so nodes are not symmetric. */

import {
  MultiPaxos,
  type MultiPaxosConfig,
  multiPaxosDefaults,
  type MultiPaxosVocabulary,
  paxosFormat,
  paxosInvariants,
} from "@quorate/consensus/paxos";

import { type LogEngine, type LogModel, logModel, type LogParameters } from "./log.ts";

/** Creates the process of a node, possibly of a class with a planted bug. */
export type CreateMultiPaxos = (config: MultiPaxosConfig) => MultiPaxos;

const PAXOS: LogEngine<MultiPaxosVocabulary, MultiPaxos, MultiPaxosConfig> = {
  invariants: paxosInvariants,
  format: paxosFormat(),
  settings(initial, appendBytes) {
    const config = multiPaxosDefaults(initial);
    return { ...config, appendBytes: appendBytes ?? config.appendBytes };
  },
  make: (config) => new MultiPaxos(config),
  leaders: ["accept", "chosen", "heartbeat"],
  markOf: ({ type }) => type,
  marks: ["polling", "preparing", "elected"],
  isSymmetric: false,
};

export function paxosModel(
  parameters: LogParameters,
  create?: CreateMultiPaxos,
): LogModel<MultiPaxosVocabulary, MultiPaxos> {
  return logModel(PAXOS, parameters, create);
}
