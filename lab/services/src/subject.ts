/** Turns a service's description into a `Subject`, the form in which the lab's simulator runs a system. */

import { engines, REPLICA_DEFAULTS, virtualLog } from "@quorate/consensus";
import { bytesText, plainText, Random } from "@quorate/kernel";
import { type Cluster, type Parameter, type Parameters, type Settings, type Subject, substitution } from "@quorate/lab";

import { ClusterWorkload, COMMON_MARKS, EQUAL_REPLICAS, MONOTONIC_MEMBERS, SHARED_COPIES } from "./cluster-workload.ts";
import { nodeFormat } from "./format.ts";
import { ServiceNode } from "./service-node.ts";
import type { AnyMachine, SimulatedService } from "./service.ts";
import type { NodeVocabulary } from "./vocabulary.ts";

type AnyService = SimulatedService<AnyMachine, unknown, unknown>;

const PARAMETERS: Parameters = {
  nodes: { summary: "number of nodes, all voters", fallback: 3, min: 1, max: 9, swarm: [3, 3, 3, 5] },
  checkpointBytes: {
    summary: "log bytes after which the state is checkpointed",
    fallback: 2000,
    min: 1,
    max: 1 << 30,
    swarm: [2000, 1 << 20],
  },
  batchBytes: {
    summary: "maximum bytes in one batch",
    fallback: 1 << 18,
    min: 1,
    max: 1 << 30,
    swarm: [40, 1 << 18, 1 << 18],
  },
  damagePermille: {
    summary: "operations in a thousand at which a different large value is damaged on the disk of every node",
    fallback: 0,
    min: 0,
    max: 1000,
  },
};

/** Real nodes always count. A run that does not say so follows the papers, as the lab's stories do. */
const FOLLOWER_QUORUMS: Parameter = {
  summary: "1: followers count their own quorums",
  fallback: 0,
  min: 0,
  max: 1,
  swarm: [1, 1, 1, 0],
};

/**
 * Bytes of log that a replica keeps after a checkpoint. The value is tiny, so that most nodes need a snapshot to catch
 * up after a fault.
 */
const KEEP_BYTES = 200;
const RECOVERY_MS = 30_000;

/** The largest difference between the rates of clocks, in parts per thousand. */
const DRIFT_PERMILLE = 100;

/** Builds the description that the commands `quorate simulate`, `replay` and `exam` need in order to test a service. */
export function serviceSubject<Machine extends AnyMachine, Up, Down>(
  description: SimulatedService<Machine, Up, Down>,
): Subject {
  // The cast is safe because the service only gets back the machines and messages that it created itself.
  const service = description as unknown as AnyService;
  const { name, version, summary, engine, bugs } = service;
  const substitute = substitution(engines[engine].placeholderOf);
  const subject: Subject<NodeVocabulary, ServiceNode> = {
    name,
    version,
    summary,
    bugs,
    parameters: { ...PARAMETERS, ...service.parameters, followerQuorums: FOLLOWER_QUORUMS },
    invariants: () => [
      ...service.guarantees,
      EQUAL_REPLICAS,
      MONOTONIC_MEMBERS,
      ...(service.checksSharedCopies === true ? [SHARED_COPIES] : []),
    ],
    marks: [...service.marks, ...COMMON_MARKS],
    format: nodeFormat(engine, (message) => service.messageText?.(message) ?? anyText(message)),
    placeholderOf(outer) {
      if (outer.type !== "log" || outer.record.type !== "inner") return undefined;
      const lost = substitute(outer.record.record);
      return lost && { ...lost, record: { ...outer, record: { ...outer.record, record: lost.record } } };
    },
    open: (settings, bug) => openCluster(service, settings, bug),
  };
  return subject;
}

function openCluster(
  service: AnyService,
  settings: Settings,
  bug: string | undefined,
): Cluster<NodeVocabulary, ServiceNode> {
  const nodes = Array.from({ length: settings["nodes"]! }, (_, i) => `n${i + 1}`);
  const config = {
    ...REPLICA_DEFAULTS,
    checkpointBytes: settings["checkpointBytes"]!,
    batchBytes: settings["batchBytes"]!,
    keepBytes: KEEP_BYTES,
  };
  // Normally any minority of the nodes may fail for good. If the simulation also damages values on disk, allow one
  // failure fewer, because the damage destroys a copy of the data too.
  const lost = Math.max(0, ((nodes.length - 1) >> 1) - Math.sign(settings["damagePermille"]!));
  let workload: ClusterWorkload;
  let starts = 0;
  return {
    nodes,
    tolerates: { lost, driftPermille: DRIFT_PERMILLE, clockSteps: true, wipe: false },
    releases: 1,
    recoveryMs: RECOVERY_MS,
    workload: (view) => (workload = new ClusterWorkload(service, { nodes, settings, bug }, view)),
    create: (node) =>
      new ServiceNode({
        name: service.name,
        log: virtualLog(service.engine, { voters: nodes }, {}, nodes[0]),
        machine: workload.service.machine(node),
        values: workload.disks.get(node)!.mount(),
        config,
        countsQuorums: settings["followerQuorums"] === 1,
        random: new Random(++starts),
        gateway: (host) => workload.service.gateway(host),
      }),
  };
}

function anyText(message: unknown): string {
  return message instanceof Uint8Array ? bytesText(message) : plainText(message);
}
