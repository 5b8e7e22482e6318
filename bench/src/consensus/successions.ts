/**
 * Time without a leader in the simulator: from the crash of the leader, or the start of a leader
 * transfer, to the first command committed under the next one. Uses the default settings of each
 * protocol, and a millisecond for each message and write. The other nodes get no hint of the crash,
 * as after a power failure, so they must wait for the election timeout.
 */

import type { LogVocabulary, OrderedLog } from "@quorate/consensus";
import { engines, type EngineName } from "@quorate/host";
import { invariant, type NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

export type Ending = "crash" | "transfer";

const STEADY_MS = 20_000;
/** The leader crashes at a random time within a heartbeat interval. */
const HEARTBEAT_MS = 100;
const GIVE_UP_MS = 60_000;

type ClusterSimulation = Simulation<LogVocabulary, OrderedLog<LogVocabulary>>;

/** In virtual milliseconds, the same on every machine. */
export function successionMs(
  engine: EngineName,
  nodes: number,
  ending: Ending,
  seed: number,
): number {
  const names = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
  const simulation: ClusterSimulation = new Simulation<LogVocabulary, OrderedLog<LogVocabulary>>({
    seed,
    nodes: names,
    create: () => engines[engine].create({ voters: names }, {}),
    latencyMs: [1, 1],
    syncMs: [1, 1],
  });
  simulation.runFor(STEADY_MS + simulation.random.below(HEARTBEAT_MS));
  const leader = leaderAmong(simulation, names);
  invariant(leader !== undefined, "a cluster without faults has a leader");
  const began = simulation.now;
  if (ending === "crash") simulation.crash(leader);
  else simulation.request(leader, { type: "transfer", to: undefined }, () => {});
  return firstCommit(simulation, names.filter((name) => name !== leader)) - began;
}

/**
 * Proposes a command to the leader among `names` every millisecond until one is committed. Returns
 * the time.
 */
function firstCommit(simulation: ClusterSimulation, names: readonly NodeId[]): number {
  const giveUp = simulation.now + GIVE_UP_MS;
  const committedAt: number[] = [];
  while (committedAt.length === 0) {
    invariant(simulation.now < giveUp, "a cluster without further faults elects another leader");
    const leader = leaderAmong(simulation, names);
    if (leader !== undefined) {
      const data = new Uint8Array(0);
      simulation.request(leader, { type: "propose", data }, ({ type }) => {
        if (type === "committed") committedAt.push(simulation.now);
      });
    }
    simulation.runFor(1);
  }
  return committedAt[0]!;
}

function leaderAmong(simulation: ClusterSimulation, names: readonly NodeId[]): NodeId | undefined {
  return names.find((name) => simulation.process(name)?.role === "leader");
}
