/**
 * One direction of a simulated connection. As in TCP, packets arrive in order, and those that meet a cut link are
 * retransmitted until they get through. A pipe belongs to the network, so it keeps working while a host is paused or
 * down.
 */

import type { NodeId } from "@quorate/kernel";

import type { World } from "./world.ts";

/** How often data is retransmitted while its link is cut. This is TCP's minimum retransmission timeout on Linux. */
const RETRANSMIT_MS = 200;

export class Pipe<Packet> {
  private readonly world: World;
  private readonly from: NodeId;
  private readonly to: NodeId;
  private readonly deliver: (packets: Packet[]) => void;
  /** The packets that have not left yet. While there are any, a call of `transmit` is scheduled. */
  private unsent: Packet[] = [];
  /** The arrival time of the packet that was sent last. Later packets must not overtake it. */
  private arrivalMs = 0;
  /** The packets on their way, oldest first. Those that left together are in one array. */
  private readonly inFlight: Packet[][] = [];

  /** @param deliver - Receives the packets that have travelled together. */
  constructor(world: World, from: NodeId, to: NodeId, deliver: (packets: Packet[]) => void) {
    this.world = world;
    this.from = from;
    this.to = to;
    this.deliver = deliver;
  }

  /** Sends a packet after the current step. All data of one step travels together, like one write to a socket. */
  send(packet: Packet): void {
    if (this.unsent.push(packet) === 1) this.world.after(0, () => this.transmit());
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
    for (const packets of arrived) this.deliver(packets);
  }
}
