/** Models of Zab. Votes are ordered by the names of nodes, so nodes are not symmetric. */

import { Zab, type ZabConfig, zabDefaults, zabFormat, zabInvariants, type ZabVocabulary } from "@quorate/consensus/zab";
import type { NodeId } from "@quorate/kernel";
import { type Action, Path } from "@quorate/lab/checker";

import { type LogEngine, type LogModel, logModel, type LogParameters } from "./log.ts";
import { forget, isBetween, type LogRun, propose } from "./steering.ts";

type ZabModel = LogModel<ZabVocabulary, Zab>;

/** Creates the process of a node, possibly of a class with a planted bug. */
export type CreateZab = (config: ZabConfig) => Zab;

const ZAB: LogEngine<ZabVocabulary, Zab, ZabConfig> = {
  invariants: zabInvariants,
  format: zabFormat(),
  settings(initial, appendBytes) {
    const config = zabDefaults(initial);
    return { ...config, appendBytes: appendBytes ?? config.appendBytes };
  },
  make: (config) => new Zab(config),
  reached: { name: "accepted epoch", of: ({ log }) => log.acceptedEpoch },
  // An election-only model drops the message types in this list. The messages of Zab's synchronisation phase are not
  // listed, because an elected leader needs them to take office.
  leaders: ["propose", "inform", "commit", "upToDate", "ping"],
  markOf: ({ type }) => type,
  marks: ["looking", "elected"],
  isSymmetric: false,
};

export function zabModel(parameters: LogParameters, create?: CreateZab): ZabModel {
  return logModel(ZAB, parameters, create);
}

/**
 * Returns the steps after which all nodes follow one leader. No timer is needed, because the nodes receive each other's
 * votes as they start.
 */
export function establishedLeader(model: ZabModel): readonly Action<ZabVocabulary>[] {
  const path = new Path(model);
  path.startAll();
  path.settle();
  return path.actions;
}

/**
 * Returns the steps to a state with two rival leaders. The first leader proposes an entry, which only one follower
 * persists. That follower is then elected as a second leader, but has not begun Zab's discovery phase yet.
 * @throws RangeError for fewer than three nodes, or if no command can be proposed.
 */
export function electedRival(model: ZabModel): readonly Action<ZabVocabulary>[] {
  const path = Path.along(model, establishedLeader(model));
  const leader = model.nodes.find((node) => path.process(node)?.role === "leader");
  const [friend, rival] = model.nodes.filter((node) => node !== leader);
  if (leader === undefined || friend === undefined || rival === undefined) {
    throw new RangeError("the leader, its rival and the rival's voter must be three different nodes");
  }
  if (model.asks?.some(({ request }) => request.type === "propose") !== true) {
    throw new RangeError("the rival must hold an entry, so the model must propose a command");
  }
  propose(path, leader);
  path.deliver(({ to }) => to === rival);
  path.sync(rival);
  forget(path);
  elect(path, rival, friend);
  forget(path, ({ from, to }) => from === leader || to === leader);
  return path.actions;
}

/** Makes two nodes abandon their leader, and `voter` elect `candidate`. */
function elect(path: LogRun<ZabVocabulary, Zab>, candidate: NodeId, voter: NodeId): void {
  path.timeout(voter, "election");
  path.timeout(candidate, "election");
  while (path.process(candidate)?.phase === "election") {
    if (path.messages.some((envelope) => isBetween(envelope, candidate, voter))) {
      path.deliver((envelope) => isBetween(envelope, candidate, voter));
    } else path.timeout(candidate, "finalize");
    path.sync(candidate);
    path.sync(voter);
  }
}
