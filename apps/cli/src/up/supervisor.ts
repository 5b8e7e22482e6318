/**
 * Runs the nodes of a cluster as child processes, and restarts nodes that exit, with a delay that grows from 0.2 s to
 * 30 s. A node is not restarted if that cannot help: after invalid settings, damaged data, or its removal from the
 * cluster.
 */

import { unreachable } from "@quorate/kernel";
import type { Addresses } from "@quorate/server";

import { EXIT } from "../errors.ts";
import type { NodeMessage } from "../ipc.ts";
import { Child } from "./child.ts";
import type { UpEvent } from "./events.ts";
import { Leaders } from "./leaders.ts";

export interface NodePlan {
  readonly name: string;
  /** Arguments of `quorate serve`. */
  readonly arguments: readonly string[];
  readonly log: string;
  /** Whether the cluster should come up even if this node cannot start. */
  readonly isOptional: boolean;
}

export interface SupervisorOptions {
  readonly plans: readonly NodePlan[];
  readonly restart: boolean;
  readonly onEvent: (event: UpEvent) => void;
  /** Called when the cluster has removed a node. */
  readonly onRemoved: (node: string) => void;
  /** Called when the cluster cannot start, or when its last node has exited. */
  readonly onFailure: (node: string, reason: string) => void;
}

interface Supervised {
  readonly plan: NodePlan;
  child: Child | undefined;
  /** The node's addresses while it is serving, and otherwise undefined. */
  addresses: Addresses | undefined;
  /**
   * The node's addresses, set as soon as it accepts connections from other members. That happens before it serves
   * clients.
   */
  located: Addresses | undefined;
  /** The reason of the last exit, if the node has reported one. */
  failure: Extract<NodeMessage, { type: "failed" | "removed" }> | undefined;
  /**
   * Number of exits since the node last ran steadily, that is, served for `STEADY_MS`. More exits mean a longer restart
   * delay.
   */
  exits: number;
  /** When the node began to serve, or Infinity if it has not served since its last exit. */
  servingSinceMs: number;
  timer: NodeJS.Timeout | undefined;
}

const FIRST_RESTART_MS = 200;
const LAST_RESTART_MS = 30_000;
/** Once a node has served for this long, its restart delay is reset to the minimum. */
const STEADY_MS = 30_000;
/** After this time, nodes that do not serve yet are reported. */
const LATE_MS = 10_000;
/** A node that takes longer than this to stop is killed. */
const STOP_MS = 5000;
const TRANSFER_MS = 2000;
/**
 * Time allowed for leadership transfer when the last nodes of the cluster stop. It is short because no node is left to
 * take over.
 */
const LAST_TRANSFER_MS = 100;

export class Supervisor {
  private readonly options: SupervisorOptions;
  private readonly nodes: readonly Supervised[];
  private readonly leaders = new Leaders();
  private isReplicated = false;
  private ready = false;
  /**
   * Whether `LATE_MS` has passed since the start. From then on, the cluster can be reported as ready even if one of its
   * services still has no leader.
   */
  private isLate = false;
  private stopping = false;
  private late: NodeJS.Timeout | undefined;
  private onExited: () => void = () => {};

  constructor(options: SupervisorOptions) {
    this.options = options;
    this.nodes = options.plans.map((plan) => ({
      plan,
      child: undefined,
      addresses: undefined,
      located: undefined,
      failure: undefined,
      exits: 0,
      servingSinceMs: Infinity,
      timer: undefined,
    }));
  }

  /** Starts all nodes at once, because a new cluster is founded only when every founder runs. */
  start(): void {
    for (const node of this.nodes) this.launch(node);
    this.late = setTimeout(() => {
      this.isLate = true;
      this.checkReady();
      if (this.ready) return;
      const late = this.nodes.filter(({ addresses }) => addresses === undefined);
      const plans = (late.length === 0 ? this.nodes : late).map(({ plan }) => plan);
      const names = plans.map(({ name }) => name);
      this.options.onEvent({ event: "waiting", names, logs: plans.map(({ log }) => log) });
    }, LATE_MS);
  }

  /** Stops every node, leaders first. Resolves when all have exited. */
  async stop(): Promise<void> {
    this.stopping = true;
    clearTimeout(this.late);
    for (const { timer } of this.nodes) clearTimeout(timer);
    const leaders = new Set(this.leaders.byGroup().values());
    // Stop the leaders while the other nodes are still running, so that they can transfer leadership.
    await this.end(
      this.nodes.filter(({ plan }) => leaders.has(plan.name)),
      TRANSFER_MS,
    );
    await this.end(this.nodes, LAST_TRANSFER_MS);
  }

  /** Kills every node. */
  kill(): void {
    this.stopping = true;
    for (const { child } of this.nodes) child?.kill();
  }

  private launch(node: Supervised): void {
    const { log, arguments: args } = node.plan;
    node.timer = undefined;
    node.failure = undefined;
    const child: Child = new Child({
      arguments: args,
      log,
      onMessage: (message) => this.onMessage(node, message),
      onExit: (status, signal) => this.onExit(node, child, status, signal),
    });
    node.child = child;
  }

  private onMessage(node: Supervised, message: NodeMessage): void {
    switch (message.type) {
      case "listening":
        return this.locate(node, message.addresses);
      case "serving":
        this.isReplicated ||= message.isReplicated;
        this.onServing(node, message.addresses);
        break;
      case "leader":
        this.onLeader(message.group, message.leader, message.term);
        break;
      case "removed":
        this.options.onRemoved(node.plan.name);
        node.failure = message;
        break;
      case "failed":
        node.failure = message;
        break;
      default:
        unreachable(message);
    }
    this.checkReady();
  }

  private onServing(node: Supervised, addresses: Addresses): void {
    const { name } = node.plan;
    node.addresses = addresses;
    node.servingSinceMs = performance.now();
    this.locate(node, addresses);
    const pid = node.child?.pid ?? 0;
    if (this.ready) this.options.onEvent({ event: "restarted", name, pid });
  }

  /** Tells the other nodes which ports the operating system chose for this node, and tells this node their ports. */
  private locate(node: Supervised, addresses: Addresses): void {
    node.located = addresses;
    for (const other of this.nodes) {
      if (other === node || other.located === undefined) continue;
      other.child?.send({ type: "located", member: node.plan.name, addresses });
      const member = other.plan.name;
      node.child?.send({ type: "located", member, addresses: other.located });
    }
  }

  private onLeader(group: string, leader: string | null, term: number): void {
    const isNew = this.leaders.note(group, leader, term);
    if (isNew && leader !== null && this.ready) this.options.onEvent({ event: "leader", group, leader, term });
  }

  private checkReady(): void {
    if (this.ready || this.stopping) return;
    const leaders = this.leaders.byGroup();
    if (this.isReplicated && leaders.size === 0) return;
    if (!this.leaders.areElected && !this.isLate) return;
    const members = this.nodes.filter(({ plan: { isOptional }, failure }) => {
      return failure?.type !== "removed" && !(isOptional && failure !== undefined);
    });
    const nodes = members.flatMap(({ plan: { name }, child, addresses }) =>
      child === undefined || addresses === undefined ? [] : [{ name, pid: child.pid, addresses }],
    );
    if (nodes.length < members.length) return;
    this.ready = true;
    clearTimeout(this.late);
    this.options.onEvent({ event: "ready", nodes, leaders });
  }

  private onExit(node: Supervised, { pid }: Child, status: number | null, signal: string | null): void {
    const { failure } = node;
    const { name, log } = node.plan;
    node.child = undefined;
    node.addresses = undefined;
    node.located = undefined;
    if (this.stopping) return this.onExited();
    const isRemoved = failure?.type === "removed";
    const reason = failure?.reason;
    const isExplained = status === EXIT.failed || status === EXIT.usage || status === EXIT.transient;
    if (isExplained && !this.ready && !isRemoved && !node.plan.isOptional) {
      return this.options.onFailure(name, reason ?? `exited with status ${status}; see ${log}`);
    }
    const isFinal = isRemoved || (failure?.type === "failed" && !failure.recoverable);
    const restartInMs = this.options.restart && !isFinal ? this.nextPause(node) : undefined;
    this.options.onEvent({ event: "exited", name, pid, status, signal, reason, restartInMs });
    if (restartInMs !== undefined) {
      node.timer = setTimeout(() => this.launch(node), restartInMs);
    } else if (this.nodes.every(({ child, timer }) => child === undefined && timer === undefined)) {
      this.options.onFailure(name, "was the last running node");
    }
  }

  private nextPause(node: Supervised): number {
    if (performance.now() - node.servingSinceMs > STEADY_MS) node.exits = 0;
    node.servingSinceMs = Infinity;
    return Math.min(LAST_RESTART_MS, FIRST_RESTART_MS * 2 ** node.exits++);
  }

  /** Stops nodes, kills those that take too long, and resolves when they have exited. */
  private async end(nodes: readonly Supervised[], graceMs: number): Promise<void> {
    for (const { child } of nodes) child?.send({ type: "stop", graceMs });
    const late = setTimeout(() => {
      for (const { child } of nodes) child?.kill();
    }, STOP_MS);
    await new Promise<void>((resolve) => {
      this.onExited = () => {
        if (nodes.every(({ child }) => child === undefined)) resolve();
      };
      this.onExited();
    });
    clearTimeout(late);
  }
}
