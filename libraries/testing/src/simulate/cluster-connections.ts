/**
 * The connections between clients on simulated hosts and the members of the simulated cluster. They behave like TCP:
 * each direction delivers in order, and data that meets a cut link is retransmitted until it gets through. A request
 * can therefore arrive long after its client has given up on it.
 */

import { CallLog, type Frame } from "@quorate/etcd/simulated-members";
import type { NodeId } from "@quorate/kernel";
import type { Link, LinkHandler, Packet } from "@quorate/simulation";

import type { AppProcess } from "./app-process.ts";
import { Pipe } from "./pipe.ts";
import type { World } from "./world.ts";

interface Connection {
  readonly member: NodeId;
  readonly toClient: Pipe<Packet>;
}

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
    const toClient = new Pipe(world, member, host.name, (packets: Packet[]) => {
      if (isOpen) for (const packet of joined(packets)) host.after(0, () => receive(packet));
    });
    const toMember = new Pipe(world, host.name, member, (packets: Packet[]) => {
      for (const packet of joined(packets)) this.arrive(packet, { member, toClient });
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

/** Joins consecutive packets of data, as one write to a socket would. */
function joined(packets: readonly Packet[]): Packet[] {
  const result: Packet[] = [];
  for (const packet of packets) {
    const last = result.at(-1);
    if (last?.type === "data" && packet.type === "data") {
      result[result.length - 1] = { ...last, messages: [...last.messages, ...packet.messages] };
    } else result.push(packet);
  }
  return result;
}
