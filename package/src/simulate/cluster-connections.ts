/**
 * The connections between clients on simulated hosts and the members of the simulated cluster. They behave like TCP:
 * each direction delivers in order, and data that meets a cut link is retransmitted until it gets through. A request
 * can therefore arrive long after its client has given up on it.
 */

import { CallLog, type Frame } from "@quorate/etcd/simulated-members";
import type { NodeId } from "@quorate/kernel";
import type { Link, LinkHandler, Packet } from "@quorate/simulation";

import type { AppProcess } from "./app-process.ts";
import type { World } from "./world.ts";

interface Connection {
  readonly member: NodeId;
  readonly toClient: Pipe;
}

/** How often data is retransmitted while its link is cut. This is TCP's minimum retransmission timeout on Linux. */
const RETRANSMIT_MS = 200;

export class ClusterConnections {
  private readonly world: World;
  /** The connections that a running member has accepted, by their numbers. */
  private readonly accepted = new Map<number, Connection>();
  private count = 0;

  constructor(world: World) {
    this.world = world;
  }

  /**
   * Opens a connection from a host to a member. The handler runs on that host, so it waits while the host is paused.
   */
  connect(host: AppProcess, member: NodeId, handler: LinkHandler<Frame>): Link<Frame> {
    const { world } = this;
    const connection = ++this.count;
    const log = world.isTraced ? new CallLog(member, (text) => world.note(host.name, text)) : undefined;
    let isOpen = true;
    const receive = (packet: Packet): void => {
      if (packet.type === "data") {
        // The cast is safe because members send only frames.
        for (const frame of packet.messages as readonly Frame[]) {
          if (!isOpen) return;
          log?.onReceived(frame);
          handler.onMessage(frame);
        }
      } else if (isOpen) {
        isOpen = false;
        log?.onLost();
        handler.onClose();
      }
    };
    const toClient = new Pipe(world, member, host.name, (packet) => {
      if (isOpen) host.after(0, () => receive(packet));
    });
    const toMember = new Pipe(world, host.name, member, (packet) => {
      this.arrive(packet, { member, toClient });
    });
    const close = (): void => {
      if (isOpen) toMember.send({ type: "close", connection });
      isOpen = false;
    };
    host.onCrash(close);
    toMember.send({ type: "open", connection });
    return {
      send: (frame) => {
        if (!isOpen || !host.isAlive) return;
        log?.onSent(frame);
        toMember.send({ type: "data", connection, messages: [frame] });
      },
      close,
    };
  }

  /** Passes a packet from a member to the client of its connection. */
  onOutput(packet: Packet): void {
    this.accepted.get(packet.connection)?.toClient.send(packet);
  }

  /** Closes the connections of a member that has crashed, as its operating system would. */
  onCrash(node: NodeId): void {
    for (const [connection, { member, toClient }] of this.accepted) {
      if (member !== node) continue;
      this.accepted.delete(connection);
      toClient.send({ type: "close", connection });
    }
  }

  private arrive(packet: Packet, ends: Connection): void {
    const { simulation } = this.world;
    const { type, connection } = packet;
    if (type === "open") {
      if (!simulation.isUp(ends.member)) return ends.toClient.send({ type: "close", connection });
      this.accepted.set(connection, ends);
    }
    if (!this.accepted.has(connection)) return;
    simulation.request(ends.member, packet);
    if (type === "close") this.accepted.delete(connection);
  }
}

/** One direction of a connection. */
class Pipe {
  private readonly world: World;
  private readonly from: NodeId;
  private readonly to: NodeId;
  private readonly deliver: (packet: Packet) => void;
  /** The packets that have not left yet. While there are any, a call of `transmit` is scheduled. */
  private unsent: Packet[] = [];
  /** The arrival time of the packet that was sent last. Later packets must not overtake it. */
  private arrivalMs = 0;
  /** The packets on their way, oldest first. Those that left together are in one array. */
  private readonly inFlight: Packet[][] = [];

  constructor(world: World, from: NodeId, to: NodeId, deliver: (packet: Packet) => void) {
    this.world = world;
    this.from = from;
    this.to = to;
    this.deliver = deliver;
  }

  /** Sends a packet after the current step. All data of one step travels together, like one write to a socket. */
  send(packet: Packet): void {
    const { unsent } = this;
    const last = unsent.at(-1);
    if (last === undefined) this.world.after(0, () => this.transmit());
    if (last?.type === "data" && packet.type === "data") {
      unsent[unsent.length - 1] = { ...last, messages: [...last.messages, ...packet.messages] };
    } else unsent.push(packet);
  }

  private transmit(): void {
    const { world, unsent } = this;
    const transitMs = world.transitMs(this.from, this.to);
    if (transitMs === undefined) return void world.after(RETRANSMIT_MS, () => this.transmit());
    this.unsent = [];
    this.inFlight.push(unsent);
    this.arrivalMs = Math.max(this.arrivalMs, world.now + transitMs);
    world.heldBack.add(this.release);
    world.after(this.arrivalMs - world.now, () => this.deliverUpTo(unsent));
  }

  /** Lets all packets arrive after an ordinary latency, unless the test itself is holding them back. */
  private readonly release = (): void => {
    const { world } = this;
    const opensAt = world.simulation.opensAt(this.from, this.to);
    const soonMs = Math.max(world.now + world.latencies.longestMs, opensAt === Infinity ? 0 : opensAt);
    if (this.arrivalMs <= soonMs) return;
    this.arrivalMs = soonMs;
    const last = this.inFlight.at(-1)!;
    world.after(soonMs - world.now, () => this.deliverUpTo(last));
  };

  private deliverUpTo(last: Packet[]): void {
    const arrived = this.inFlight.splice(0, this.inFlight.indexOf(last) + 1);
    if (this.inFlight.length === 0) this.world.heldBack.delete(this.release);
    for (const packet of arrived.flat()) this.deliver(packet);
  }
}
