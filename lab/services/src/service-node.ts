/**
 * A simulated node from one start to the next crash: a replica, its `Group`, and a gateway with its connections.
 *
 * This process breaks two of the kernel's rules. It is not plain data (K2), because gateways keep callbacks, and it
 * keeps its context between steps (K1). The simulator allows both, because it never copies a process and has one
 * context for each node. The model checker cannot run it.
 */

import {
  NodeReplica,
  type ReplicaConfig,
  type ValueDisk,
  type VirtualLog,
  type VirtualLogVocabulary,
} from "@quorate/consensus";
import { Group } from "@quorate/host";
import type { Context, NodeId, Position, Process, Random, RequestId } from "@quorate/kernel";
import { Turn } from "@quorate/net";

import { guarded, rethrow } from "./errors.ts";
import { GroupDriver } from "./group-driver.ts";
import { NodeClock } from "./node-clock.ts";
import type { AnyMachine, GatewayHost, Link, LinkHandler } from "./service.ts";
import type { GroupVocabulary, NodeVocabulary, Packet } from "./vocabulary.ts";

type Ctx = Context<NodeVocabulary>;
type Accept = (link: Link<unknown>) => LinkHandler<unknown>;

export interface NodeParts {
  /** The name of the group. */
  readonly name: string;
  readonly log: VirtualLog;
  readonly machine: AnyMachine;
  readonly values: ValueDisk;
  readonly config: ReplicaConfig;
  /** See {@link NodeReplica.countsQuorums}. */
  readonly countsQuorums: boolean;
  readonly random: Random;
  readonly gateway: (host: GatewayHost<AnyMachine>) => Accept;
}

export class ServiceNode implements Process<NodeVocabulary> {
  readonly replica: NodeReplica<VirtualLogVocabulary, unknown>;
  // `onStart` sets these four fields.
  host!: GatewayHost<AnyMachine>;
  private driver!: GroupDriver;
  private clock!: NodeClock;
  private accept!: Accept;
  private readonly parts: NodeParts;
  private readonly connections = new Map<number, LinkHandler<unknown>>();

  constructor(parts: NodeParts) {
    this.parts = parts;
    this.replica = new NodeReplica(parts.log, parts.machine, parts.config);
    this.replica.countsQuorums = parts.countsQuorums;
    this.replica.execution.attach(parts.values);
  }

  recover(record: NodeVocabulary["Record"]): void {
    this.replica.recover(record);
  }

  onStart(ctx: Ctx): void {
    const { name, log, machine, random, gateway } = this.parts;
    const clock = new NodeClock(ctx);
    const turn = new Turn((run) => clock.soon(run));
    this.clock = clock;
    this.driver = new GroupDriver(ctx, this.replica, turn, (output) => group.emit(output));
    const group = new Group(1, name, this.driver, this.replica, log, rethrow, clock);
    this.host = { node: ctx.self, machine, group, clock, turn, random };
    this.driver.step(() => this.replica.onStart(this.driver));
    this.accept = gateway(this.host);
  }

  onMessage(_ctx: Ctx, from: NodeId, message: NodeVocabulary["Message"]): void {
    this.driver.step(() => this.replica.onMessage(this.driver, from, message));
  }

  onTimer(_ctx: Ctx, timer: string): void {
    if (this.clock.fire(timer)) return;
    // All other timers were set by the replica.
    this.driver.step(() => this.replica.onTimer(this.driver, timer as GroupVocabulary["Timer"]));
  }

  onRequest(ctx: Ctx, _id: RequestId, packet: Packet): void {
    const { connections } = this;
    const { connection } = packet;
    if (packet.type === "data") {
      for (const message of packet.messages) {
        guarded(() => connections.get(connection)?.onMessage(message));
      }
    } else if (packet.type === "open") this.open(ctx, connection);
    else {
      const handler = connections.get(connection);
      connections.delete(connection);
      handler?.onClose();
    }
  }

  onDurable(_ctx: Ctx, position: Position): void {
    this.driver.onDurable(position);
  }

  onIdle(): void {
    this.clock.endTurn();
  }

  onUnreachable(_ctx: Ctx, peer: NodeId): void {
    this.driver.step(() => this.replica.onUnreachable(this.driver, peer));
  }

  urgent(message: NodeVocabulary["Message"]): NodeVocabulary["Message"] | undefined {
    return this.replica.urgent(message);
  }

  /**
   * Accepts a simulated client's connection. Data that the server sends on it leaves at once, because a real socket
   * does not wait for the disk either.
   */
  private open(ctx: Ctx, connection: number): void {
    const link = { isClosed: false };
    const handler = this.accept({
      send: (message) => {
        if (!link.isClosed) ctx.outputEagerly({ type: "data", connection, messages: [message] });
      },
      close: () => {
        link.isClosed = true;
        this.connections.delete(connection);
        ctx.outputEagerly({ type: "close", connection });
      },
    });
    if (!link.isClosed) this.connections.set(connection, handler);
  }
}
