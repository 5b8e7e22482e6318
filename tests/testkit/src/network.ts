/** A network between nodes that can be partitioned and throttled: one proxy for each direction between two nodes. */

import { type Address, TcpProxy } from "./proxy.ts";
import { type Speed, Wire } from "./wire.ts";

export class Network<Name extends string | number> {
  private readonly names: readonly Name[];
  private readonly proxies = new Map<string, TcpProxy>();
  private readonly wires = new Map<string, Wire>();

  constructor(names: readonly Name[]) {
    this.names = names;
    for (const from of names) for (const to of names) this.wires.set(`${from} ${to}`, new Wire());
  }

  /**
   * Starts the proxies.
   *
   * @param addressOf - Returns the address at which a node listens for its peers.
   */
  async open(addressOf: (name: Name) => Address): Promise<void> {
    for (const from of this.names) {
      for (const to of this.names) {
        if (from === to) continue;
        const proxy = await TcpProxy.open(addressOf(to), this.wire(from, to), this.wire(to, from));
        this.proxies.set(`${from} ${to}`, proxy);
      }
    }
  }

  /** `host:port` at which `from` reaches `to`. */
  address(from: Name, to: Name): string {
    return this.proxy(from, to).address;
  }

  /** Sets the speed of all links; `{}` removes the limits. */
  throttle(speed: Speed): void {
    for (const wire of this.wires.values()) wire.speed = speed;
  }

  /** Returns the one-way link from one node to another, which holds its speed and counts the bytes it has carried. */
  wire(from: Name, to: Name): Wire {
    return this.wires.get(`${from} ${to}`)!;
  }

  /** Blocks the connections that `from` opens to `to`. */
  cut(from: Name, to: Name): void {
    this.proxy(from, to).cut();
  }

  /** Blocks both directions between two nodes. */
  part(one: Name, other: Name): void {
    this.cut(one, other);
    this.cut(other, one);
  }

  /** Blocks everything between a node and all others. */
  isolate(name: Name): void {
    for (const other of this.names) if (other !== name) this.part(name, other);
  }

  /** Ends all partitions. The bytes that were held back arrive late or are lost; see {@link TcpProxy.repair}. */
  repair(bytes: "late" | "lost"): void {
    for (const proxy of this.proxies.values()) proxy.repair(bytes);
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.proxies.values(), (proxy) => proxy.close()));
  }

  private proxy(from: Name, to: Name): TcpProxy {
    return this.proxies.get(`${from} ${to}`)!;
  }
}
