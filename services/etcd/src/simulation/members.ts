/**
 * The members of an etcd cluster for `simulate` of `quorate/testing`, where the production client talks to them. Each
 * member runs the production log, replica, store and gateway with their default settings.
 */

import { REPLICA_DEFAULTS, SimulatedValueDisk, virtualLog } from "@quorate/consensus";
import { changeGroup } from "@quorate/host";
import { type Format, type NodeId, Random } from "@quorate/kernel";
import { type GatewayHost, nodeFormat, type NodeVocabulary, rethrow, ServiceNode } from "@quorate/simulation";

import { Callers } from "../gateway/auth/callers.ts";
import { ClusterService } from "../gateway/cluster.ts";
import { GatewayCore } from "../gateway/core.ts";
import { Headers } from "../gateway/headers.ts";
import { limitsOf } from "../gateway/limits.ts";
import { MemberList, type MemberUrls } from "../gateway/members.ts";
import { OperatorGate } from "../gateway/operator-gate.ts";
import { type EtcdSettings, settings } from "../settings.ts";
import { EtcdStore } from "../state/store.ts";
import type { Frame } from "./frames.ts";
import { SimulatedPort } from "./port.ts";

export { CallLog } from "./call-log.ts";
export type { Frame } from "./frames.ts";
export { dialThrough } from "./session.ts";

// The cast is safe because the table has one row for each setting.
const DEFAULTS = Object.fromEntries(
  Object.entries(settings).map(([name, { fallback }]) => [name, fallback]),
) as unknown as EtcdSettings;
/** The memory quota is fixed, because its default depends on the machine, and a run must depend only on its seed. */
const LIMITS = limitsOf({ settings: { ...DEFAULTS, quotaMemoryBytes: DEFAULTS.quotaBytes } });
const TOKEN = "quorate";

/** Formats the members' messages and states for traces. */
export const memberFormat: Format<NodeVocabulary, ServiceNode> = nodeFormat("raft", (message) => {
  // The cast is safe because these members' connections carry only frames.
  const frame = message as Frame;
  if (frame.type === "begin") return `call ${frame.call} ${frame.path.split("/").at(-1)}`;
  if (frame.type === "end") return `call ${frame.call} ${frame.text || "ok"}`;
  return frame.type === "ping" ? "ping" : `call ${frame.call} ${frame.type}`;
});

/**
 * The etcd members of one simulation. This class holds the state that survives a member's restart, except for the
 * replicated logs, which the simulator stores.
 */
export class EtcdMembers {
  private readonly nodes: readonly NodeId[];
  private readonly disks: ReadonlyMap<NodeId, SimulatedValueDisk>;
  private readonly urls: ReadonlyMap<NodeId, MemberUrls>;
  private starts = 0;

  constructor(nodes: readonly NodeId[]) {
    this.nodes = nodes;
    this.disks = new Map(nodes.map((node, i) => [node, new SimulatedValueDisk(new Random(i))]));
    this.urls = new Map(
      nodes.map((node) => [node, { peerUrls: [`http://${node}:7001`], clientUrls: [`http://${node}:7002`] }]),
    );
  }

  /** Creates a member's process, at each of its starts. */
  create(node: NodeId): ServiceNode {
    const { nodes } = this;
    const store = new EtcdStore();
    return new ServiceNode({
      name: "etcd",
      log: virtualLog("raft", { voters: nodes }, {}, nodes[0]),
      machine: store,
      values: this.disks.get(node)!.mount(),
      config: REPLICA_DEFAULTS,
      countsQuorums: true,
      random: new Random(++this.starts),
      gateway: (host) => {
        // The cast is safe because the machine is this store.
        const port = this.gateway(host as GatewayHost<EtcdStore>);
        return (link) => port.accept(link);
      },
    });
  }

  /** Call this when a member has crashed, so that it loses the large values that were not durable yet. */
  stopped(node: NodeId): void {
    this.disks.get(node)!.cutPower();
  }

  private gateway(host: GatewayHost<EtcdStore>): SimulatedPort {
    const { node: self, group, machine: store, clock, random } = host;
    const { urls } = this;
    const router = new SimulatedPort();
    const urlsOf = (node: NodeId): MemberUrls | undefined => urls.get(node);
    const founding = () => ({ founders: urls, salt: "" });
    const memberList = new MemberList({ self, founding, token: TOKEN, group, urlsOf });
    const headers = new Headers(memberList, () => group.log.term);
    const callers = new Callers(store, { callerOf: () => undefined });
    const newLeaseId = (): string =>
      (2 ** 30 + random.below(2 ** 30)).toString(16) + random.below(2 ** 30).toString(16);
    const { gate, calls } = new GatewayCore(
      { router, group, store, headers, callers, clock, newLeaseId, onError: rethrow },
      LIMITS,
    );
    const changes = { change: changeGroup(group), maxLearners: undefined, token: TOKEN };
    const cluster = new ClusterService({ ...changes, memberList, store, calls, headers });
    cluster.register(gate, new OperatorGate(gate, calls));
    return router;
  }
}
