/**
 * The cluster inside a simulation. Its members run the production etcd service, and `connect` returns the production
 * client. Only the bytes between them travel differently: over the simulated network instead of HTTP/2.
 */

import { type CallOptions, cancelled, checkCall, QuorateError } from "@quorate/calls";
import type { Logger, Quorate } from "@quorate/client";
import { connectThrough } from "@quorate/client/etcd";
import { dialThrough, EtcdMembers, memberFormat } from "@quorate/etcd/simulated-members";
import { checkOptionNames } from "@quorate/kernel";
import type { Packet, ServiceNode } from "@quorate/simulation";

import { currentProcess, outside } from "./app-process.ts";
import { ClusterConnections } from "./cluster-connections.ts";
import type { FaultAction, World } from "./world.ts";

export interface SimulatedConnectOptions {
  /** The members that the client may use. Default: all. */
  readonly nodes?: readonly string[] | undefined;
  /** Timeout for a call in virtual milliseconds, including retries on other members. Default 10 s. */
  readonly timeoutMs?: number | undefined;
  /**
   * Receives the client's log lines. By default, warnings are dropped, and an error of a job or a listener fails the
   * run.
   */
  readonly logger?: Logger | undefined;
}

const LEADER_MS = 30_000;
const POLL_MS = 10;

/**
 * A Quorate cluster in virtual time, with the default settings of `quorate serve`. It has the same controls as the real
 * `Cluster`, but they take effect at once, so there is nothing to await.
 */
export class SimulatedCluster {
  /** The names of all members: `n1`, `n2` and so on. `network.cut` and `network.isolate` accept them too. */
  readonly nodes: readonly string[];
  private readonly world: World;
  private readonly connections: ClusterConnections;
  /** The directed links that {@link cut} has blocked. */
  private readonly severed: { readonly from: string; readonly to: string }[] = [];
  /** The term of the last election that the timeline shows. */
  private notedTerm = 0;

  /** @internal Use the `cluster` that `simulate` passes to the test. */
  constructor(world: World, size: number) {
    this.world = world;
    this.nodes = Array.from({ length: size }, (_, index) => `n${index + 1}`);
    this.connections = new ClusterConnections(world);
    const members = new EtcdMembers(this.nodes);
    const observer = {
      // The cast is safe because a member's only outputs are packets for its clients.
      output: (_node: string, packet: unknown) => this.connections.onOutput(packet as Packet),
      stopped: (node: string) => {
        members.stopped(node);
        this.connections.onCrash(node);
      },
      ...(world.isTraced && { stepped: (node: string) => this.noteElection(node) }),
    };
    world.leader = () => this.currentLeader();
    outside(() => {
      for (const node of this.nodes) {
        world.addNode(node, { create: () => members.create(node), format: memberFormat, observer });
      }
      for (const node of this.nodes) world.act({ type: "start", node });
    });
  }

  /**
   * Returns the production client for this cluster. It belongs to the host that calls `connect`, and pauses and crashes
   * with that host, so every host should connect for itself.
   * @throws RangeError for an unknown member, or TypeError for an unknown option.
   * @example
   * await hosts(3, () => cluster.connect().lock("invoices", sendInvoices));
   */
  connect(options: SimulatedConnectOptions = {}): Quorate {
    checkOptionNames(options, { nodes: true, timeoutMs: true, logger: true });
    const { nodes = this.nodes, timeoutMs } = options;
    const host = currentProcess();
    if (host?.world !== this.world) {
      throw new TypeError("cluster.connect() works only inside the simulation that owns the cluster");
    }
    const dial = dialThrough((member, handler) => this.connections.connect(host, member, handler));
    const endpoints = nodes.map((name) => this.member(name));
    return connectThrough(dial, endpoints, timeoutMs, options.logger);
  }

  /**
   * Waits until a leader is running and reaches a majority of the members, and returns its name.
   * @throws QuorateError `unavailable` if there is no such leader within `timeoutMs` of virtual time (default 30 s), or
   *   `cancelled`.
   * @example
   * cluster.crash(await cluster.leader());
   */
  async leader(options: CallOptions = {}): Promise<string> {
    checkCall(options);
    const { signal, timeoutMs = LEADER_MS } = options;
    const deadline = this.world.now + timeoutMs;
    while (this.world.now < deadline) {
      if (signal?.aborted === true) throw cancelled(signal);
      const name = this.currentLeader();
      if (name !== undefined) return name;
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    throw new QuorateError("unavailable", `the cluster has elected no leader within ${timeoutMs} ms`);
  }

  /**
   * Kills a member. It loses the writes that had not reached its disk, and stays down until {@link restart}.
   * @throws RangeError for an unknown member.
   * @example
   * cluster.crash("n1");
   */
  crash(name: string): void {
    this.act({ type: "crash", node: this.member(name) });
  }

  /**
   * Starts a member again from its disk. If it is running, it is crashed first.
   * @throws RangeError for an unknown member.
   * @example
   * cluster.restart("n1");
   */
  restart(name: string): void {
    if (this.world.simulation.isUp(this.member(name))) this.crash(name);
    this.act({ type: "start", node: name });
  }

  /**
   * Freezes a member as SIGSTOP does, until {@link heal}. Its connections stay open.
   * @throws RangeError for an unknown member, or QuorateError `refused` if the member has crashed.
   * @example
   * cluster.pause(await cluster.leader());
   */
  pause(name: string): void {
    if (!this.world.simulation.isUp(this.member(name))) {
      throw new QuorateError("refused", `${name} has crashed, so it cannot be paused: restart it first`);
    }
    this.act({ type: "pause", node: name });
  }

  /**
   * Partitions the network until {@link heal}: the named members reach each other, but no other member. Clients still
   * reach all members. To cut a member off from the clients too, use `network.isolate`.
   * @throws RangeError for an unknown member.
   * @example
   * cluster.cut(await cluster.leader());
   */
  cut(...names: readonly string[]): void {
    const others = this.nodes.filter((node) => !names.includes(node));
    for (const inside of names.map((name) => this.member(name))) {
      for (const other of others) {
        this.sever(inside, other);
        this.sever(other, inside);
      }
    }
  }

  /**
   * Resumes paused members, and ends the partitions that {@link cut} has made. Crashed members stay down.
   * @example
   * cluster.heal();
   */
  heal(): void {
    const { world } = this;
    for (const link of this.severed.splice(0)) this.act({ type: "mend", ...link });
    for (const node of this.nodes) {
      if (world.simulation.isPaused(node)) this.act({ type: "resume", node });
    }
  }

  /**
   * Performs a fault or a repair outside of the calling host's async context. The action may start a member, whose code
   * would otherwise be taken for that host's code.
   */
  private act(action: FaultAction): void {
    outside(() => this.world.act(action));
  }

  private sever(from: string, to: string): void {
    this.severed.push({ from, to });
    this.act({ type: "sever", from, to });
  }

  /** Returns the leader of the latest term, provided that it is awake and connected to a majority. */
  private currentLeader(): string | undefined {
    const { simulation } = this.world;
    const awake = this.nodes.filter((node) => simulation.isUp(node) && !simulation.isPaused(node));
    return awake.find((node) => {
      const { role, term } = this.logOf(node);
      if (role !== "leader") return false;
      const reached = awake.filter(
        (other) => Math.max(simulation.opensAt(node, other), simulation.opensAt(other, node)) < Infinity,
      );
      const isDeposed = reached.some((other) => this.logOf(other).term > term);
      return !isDeposed && reached.length > this.nodes.length / 2;
    });
  }

  private noteElection(node: string): void {
    const { role, term } = this.logOf(node);
    if (role !== "leader" || term <= this.notedTerm) return;
    this.notedTerm = term;
    this.world.note(node, "becomes the cluster's leader");
  }

  private logOf(node: string): ServiceNode["replica"]["log"] {
    // The cast is safe because `EtcdMembers` has created the processes of these nodes.
    return (this.world.simulation.process(node) as ServiceNode).replica.log;
  }

  private member(name: string): string {
    if (this.nodes.includes(name)) return name;
    throw new RangeError(`no node ${name}; there are ${this.nodes.join(", ")}`);
  }
}
