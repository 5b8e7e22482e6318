/**
 * The connections between clients and nodes. Each direction delivers in order, after a delay that is sometimes long.
 * Partitions separate only nodes, so clients also reach a node that is cut off from the others.
 */

import { type NodeId, Random } from "@quorate/kernel";
import type { RunView } from "@quorate/lab";

import type { Link, LinkHandler } from "./service.ts";
import type { NodeVocabulary, Packet } from "./vocabulary.ts";

interface Connection {
  readonly node: NodeId;
  /** The instance of the node that accepted the connection. After a restart, the node is a different instance. */
  readonly process: unknown;
  readonly handler: LinkHandler<unknown>;
  /** Arrival time of the latest packet in each direction. Later packets must not overtake it. */
  readonly arrivalMs: { up: number; down: number };
  /**
   * The messages that the client sent at the same moment. The node reads them in one step, like pipelined requests in
   * one TCP segment.
   */
  segment: { readonly sentMs: number; readonly messages: unknown[] } | undefined;
  /** Whether the connection was reset, so that the packets in flight are lost. */
  isReset: boolean;
}

const LATENCY_MS = 4;
/** One in this many packets is delayed for up to `STALL_MS`, which also delays the packets behind it. */
const STALL_ODDS = 300;
const STALL_MS = 1500;
/** About one in this many client operations causes a connection reset. */
const RESET_ODDS = 100;

export class Connections {
  /** Whether connections stall and are reset. */
  hasFaults = true;
  private readonly view: RunView<NodeVocabulary>;
  /** The connections that are open from the client's point of view. */
  private readonly open = new Map<number, Connection>();
  private random = new Random(0);
  /**
   * Whether any randomly generated client operation has run yet. Connection faults use those operations' random
   * numbers, so a simulation with only scripted operations has no such faults.
   */
  private hasOperations = false;
  private count = 0;

  constructor(view: RunView<NodeVocabulary>) {
    this.view = view;
  }

  /** Called when an operation begins. Its random numbers decide the delays and faults until the next operation. */
  onOperation(random: Random): void {
    this.random = random;
    this.hasOperations = true;
    if (!this.hasFaults || !random.chance(1, RESET_ODDS) || this.open.size === 0) return;
    const [id, connection] = [...this.open][random.below(this.open.size)]!;
    this.view.mark("reset");
    connection.isReset = true;
    // The node may notice the reset only after the client has already reconnected.
    connection.arrivalMs.up = this.view.now + random.below(STALL_MS);
    this.toNode(connection, { type: "close", connection: id });
    this.toClient({ type: "close", connection: id });
  }

  connect(node: NodeId, handler: LinkHandler<unknown>): Link<unknown> {
    const id = ++this.count;
    const process = this.view.process(node);
    const arrivalMs = { up: 0, down: 0 };
    const connection = { node, process, handler, arrivalMs, segment: undefined, isReset: false };
    this.open.set(id, connection);
    if (process === undefined) this.toClient({ type: "close", connection: id });
    else this.toNode(connection, { type: "open", connection: id });
    return {
      send: (message) => this.send(id, message),
      close: () => {
        if (this.open.delete(id)) this.toNode(connection, { type: "close", connection: id });
      },
    };
  }

  toClient(packet: Packet): void {
    const id = packet.connection;
    const connection = this.open.get(id);
    if (connection === undefined) return;
    this.view.after(this.delayMs(connection, "down"), () => {
      if (packet.type !== "data") {
        if (this.open.delete(id)) connection.handler.onClose();
      } else if (this.open.has(id) && !connection.isReset) {
        for (const message of packet.messages) connection.handler.onMessage(message);
      }
    });
  }

  onCrash(node: NodeId): void {
    for (const [id, connection] of this.open) {
      if (connection.node !== node) continue;
      connection.isReset ||= this.random.chance(1, 2);
      this.toClient({ type: "close", connection: id });
    }
  }

  private send(id: number, message: unknown): void {
    const connection = this.open.get(id);
    if (connection === undefined) return;
    const sentMs = this.view.now;
    if (connection.segment?.sentMs !== sentMs || this.random.chance(1, 8)) {
      const messages: unknown[] = [];
      connection.segment = { sentMs, messages };
      this.toNode(connection, { type: "data", connection: id, messages });
    }
    connection.segment.messages.push(message);
  }

  private toNode(connection: Connection, packet: Packet): void {
    const { view } = this;
    view.after(this.delayMs(connection, "up"), () => {
      if (view.process(connection.node) !== connection.process) return;
      if (!connection.isReset || packet.type === "close") view.request(connection.node, packet);
    });
  }

  private delayMs({ arrivalMs }: Connection, way: "up" | "down"): number {
    const { random, view } = this;
    const stalls = this.hasFaults && this.hasOperations && random.chance(1, STALL_ODDS);
    const most = stalls ? STALL_MS : LATENCY_MS;
    arrivalMs[way] = Math.max(arrivalMs[way], view.now + 1 + random.below(most));
    return arrivalMs[way] - view.now;
  }
}
