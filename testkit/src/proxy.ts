/**
 * The network between the nodes of a cluster, with one wire for each direction between two nodes. A
 * wire can be cut, without an error at either end, as in a real network: bytes wait, and when the
 * wire is repaired they arrive late or are lost with their connection.
 */

import net, { type AddressInfo, type Socket } from "node:net";

import { close } from "./addresses.ts";

/** One connection over a wire: the socket of the node that opened it, and the one to the other node. */
interface Connection {
  readonly near: Socket;
  readonly far: Socket;
}

interface Address {
  readonly host: string;
  readonly port: number;
}

class Wire {
  private readonly server: net.Server;
  private readonly target: Address;
  private readonly connections = new Set<Connection>();
  private isCut = false;

  /** @param target - The address for peers of the node at the other end. */
  constructor(target: Address) {
    this.target = target;
    this.server = net.createServer({ noDelay: true, pauseOnConnect: true }, (near) => {
      this.accept(near);
    });
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  async listen(): Promise<void> {
    await new Promise<void>((resolve) => this.server.listen(0, "127.0.0.1", resolve));
  }

  cut(): void {
    this.isCut = true;
    for (const { near, far } of this.connections) {
      near.pause();
      far.pause();
    }
  }

  repair(bytes: "late" | "lost"): void {
    this.isCut = false;
    for (const { near, far } of this.connections) {
      if (bytes === "lost") near.destroy();
      near.resume();
      far.resume();
    }
  }

  close(): Promise<void> {
    for (const { near } of this.connections) near.destroy();
    return close(this.server);
  }

  private accept(near: Socket): void {
    const far = net.connect({ ...this.target, noDelay: true });
    const connection = { near, far };
    this.connections.add(connection);
    this.join(connection, near, far);
    this.join(connection, far, near);
    if (this.isCut) return;
    near.resume();
  }

  /** Forwards bytes with back-pressure. When one end closes, so does the other. */
  private join(connection: Connection, from: Socket, to: Socket): void {
    from.on("data", (chunk) => {
      if (to.write(chunk)) return;
      from.pause();
      to.once("drain", () => {
        if (!this.isCut) from.resume();
      });
    });
    from.on("error", () => to.destroy());
    from.on("close", () => {
      this.connections.delete(connection);
      to.destroy();
    });
  }
}

export class Wires<Name extends string> {
  private readonly names: readonly Name[];
  private readonly wires = new Map<string, Wire>();

  /** @param addressOf - The address for peers of each node. */
  constructor(names: readonly Name[], addressOf: (name: Name) => Address) {
    this.names = names;
    for (const from of names) {
      for (const to of names) {
        if (from !== to) this.wires.set(`${from} ${to}`, new Wire(addressOf(to)));
      }
    }
  }

  async open(): Promise<void> {
    await Promise.all([...this.wires.values()].map((wire) => wire.listen()));
  }

  /** `host:port` at which `from` reaches `to`, once the wires are open. */
  address(from: Name, to: Name): string {
    return `127.0.0.1:${this.wire(from, to).port}`;
  }

  /** Blocks all bytes from `from` to `to`. */
  cut(from: Name, to: Name): void {
    this.wire(from, to).cut();
  }

  /** Cuts the wires between two nodes. */
  part(one: Name, other: Name): void {
    this.cut(one, other);
    this.cut(other, one);
  }

  /** Cuts the wires between a node and all others. */
  isolate(name: Name): void {
    for (const other of this.names) if (other !== name) this.part(name, other);
  }

  repair(bytes: "late" | "lost"): void {
    for (const wire of this.wires.values()) wire.repair(bytes);
  }

  async close(): Promise<void> {
    await Promise.all([...this.wires.values()].map((wire) => wire.close()));
  }

  private wire(from: Name, to: Name): Wire {
    return this.wires.get(`${from} ${to}`)!;
  }
}
