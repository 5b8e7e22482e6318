/** The gateways and the clients of one simulation. */

import { Slices } from "@quorate/consensus";
import type { NodeId, Random } from "@quorate/kernel";
import { type GatewayHost, type Link, type LinkHandler, rethrow, type ServiceWorkload } from "@quorate/simulation";

import { Callers } from "../gateway/auth/callers.ts";
import { type CoreLimits, GatewayCore } from "../gateway/core.ts";
import { Headers } from "../gateway/headers.ts";
import type { EtcdResult } from "../state/results.ts";
import { EtcdStore } from "../state/store.ts";
import { BUGS } from "./bugs.ts";
import { Channel } from "./channel.ts";
import type { EtcdRun, Frame } from "./frames.ts";
import { History } from "./history.ts";
import { KvClient } from "./kv-client.ts";
import { LeaseChecker } from "./lease-checker.ts";
import { LockClient } from "./lock-client.ts";
import { SimulatedPort } from "./port.ts";
import { WatchClient } from "./watch-client.ts";

interface Client {
  readonly channel: Channel;
  readonly kv: KvClient;
  readonly watch: WatchClient;
  readonly lock: LockClient;
}

/** These limits are small, so that timeouts, progress notifications and fragments occur within a short run. */
const LIMITS: CoreLimits = {
  requestTimeoutMs: 2000,
  leaderlessMs: 3000,
  watchProgressMs: 1000,
  fragmentBytes: 60,
  maxRequestBytes: 1 << 20,
  quotaBytes: 1 << 30,
  quotaMemoryBytes: 1 << 30,
  compactsEarly: true,
  minTtl: 2,
  maxTxnOps: 10,
};

export class EtcdWorkload implements ServiceWorkload<EtcdStore, Frame, Frame> {
  private readonly run: EtcdRun;
  private readonly leases: LeaseChecker;
  private readonly history: History;
  private readonly clients: readonly Client[];
  private operatedMs = -Infinity;
  /** The revision that was current when fault injection ended. */
  private finalRevision: number | undefined;

  constructor(run: EtcdRun) {
    this.run = run;
    this.leases = new LeaseChecker(run);
    this.history = new History(run, this.leases);
    const shown = new Map<NodeId, number>();
    this.clients = Array.from({ length: run.settings["clients"]! }, (_, i) => {
      const channel = new Channel(run, run.nodes[i % run.nodes.length]!);
      const parts = { run, channel, history: this.history, leases: this.leases, shown };
      const kv = new KvClient(parts);
      const watch = new WatchClient(parts, i === 0 ? ["k/", "k/0"] : [`k/${i}`]);
      return { channel, kv, watch, lock: new LockClient(parts, kv) };
    });
  }

  machine(): EtcdStore {
    return new ObservedStore(this);
  }

  onApplied(store: EtcdStore, command: Uint8Array, result: EtcdResult): void {
    const { revision } = this.history;
    this.history.onApplied(store, command, result);
    if (this.history.revision > revision) for (const { lock } of this.clients) lock.check();
  }

  gateway(host: GatewayHost<EtcdStore>): (link: Link<Frame>) => LinkHandler<Frame> {
    const { node, group, machine: store, clock } = host;
    const router = new SimulatedPort();
    const headers = new Headers({ clusterId: "1", self: { id: node.slice(1) } }, () => group.log.term);
    const callers = new Callers(store, { callerOf: () => undefined });
    const core = new GatewayCore({ router, group, store, headers, callers, clock, onError: rethrow }, LIMITS);
    BUGS.find(({ name }) => name === this.run.bug)?.plant(host, core);
    group.listen(({ type }) => {
      if (type !== "restored") return;
      for (const { channel, watch } of this.clients) if (channel.node === node) watch.onSnapshot();
    });
    return (link) => router.accept(link);
  }

  operate(op: number, random: Random, node: NodeId): void {
    const { now, settings } = this.run;
    const isCalm = this.finalRevision !== undefined;
    if (now > this.operatedMs && now < this.operatedMs + (isCalm ? 500 : settings["pauseMs"]!)) return;
    this.operatedMs = now;
    const { channel, kv, watch, lock } = this.clients[random.below(this.clients.length)]!;
    channel.nextNode = node;
    if (!isCalm && random.chance(1, 20)) channel.disconnect();
    if (!isCalm && random.chance(settings["lockPercent"]!, 100)) return lock.operate(op, random);
    watch.open();
    if (!isCalm && random.chance(1, 6)) return watch.operate(random);
    const pipelined = random.chance(1, 6) ? 4 : 1;
    for (let i = 0; i < pipelined; i++) {
      kv.operate(`${op}.${i}`, random.chance(1, 5) ? lock.lease : "", random);
    }
  }

  stepped(host: GatewayHost<EtcdStore>): void {
    this.leases.onStep(host);
  }

  /**
   * The liveness check after the faults have ended. Clients no longer renew leases by then, so all leases must expire
   * and every Lock call must end. Returns a description of what has not happened yet, or undefined.
   */
  missing(core: readonly NodeId[]): string | undefined {
    const revision = (this.finalRevision ??= this.history.revision);
    const ofClients = this.clients.map(({ channel, watch, lock }) => {
      channel.nextNode = core[0]!;
      if (!core.includes(channel.node)) channel.disconnect();
      return watch.missing(revision) ?? (lock.isWaiting ? "a call waits for the lock" : undefined);
    });
    const [lease] = this.leases.live;
    return lease === undefined ? ofClients.find(Boolean) : `lease ${lease} has not expired`;
  }
}

/** The production store, extended to report each command to the checkers. */
class ObservedStore extends EtcdStore {
  private readonly observer: Pick<EtcdWorkload, "onApplied">;

  constructor(observer: Pick<EtcdWorkload, "onApplied">) {
    super();
    this.observer = observer;
  }

  override applyInSlices(command: Uint8Array): EtcdResult {
    const result = Slices.finish(super.applyInSlices(command));
    this.observer.onApplied(this, command, result);
    return result;
  }
}
