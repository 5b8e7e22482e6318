/**
 * TCP between simulated hosts: the part that their operating systems would play. It knows ports and connections, but
 * nothing of Node's sockets, which `sockets.ts` builds on it.
 */

import type { NodeId } from "@quorate/kernel";

import { Pipe } from "./pipe.ts";
import type { World, WorldNode } from "./world.ts";

/** What TCP needs of a host's process. `AppProcess` describes these members. */
interface Owner {
  readonly name: NodeId;
  readonly world: World;
  readonly tcp: Tcp;
  readonly isAlive: boolean;
  after(ms: number, task: () => void): unknown;
  onCrash(listener: () => void): unknown;
}

/** Handles the events of one end of a connection. Each call is a step of that end's host. */
export interface EndHandler {
  readonly onConnect?: () => void;
  readonly onData: (bytes: Buffer) => void;
  /** The peer will send no more. */
  readonly onEnd: () => void;
  readonly onError: (code: "ECONNREFUSED" | "ECONNRESET") => void;
}

export interface Listener {
  readonly accept: (end: ConnectionEnd) => void;
  /** Whether the server describes its traffic in the timeline, so that its clients' sockets need not. */
  readonly logsTraffic?: boolean;
}

type Signal = "connect" | "accept" | "refuse" | "end" | "reset";

interface Data {
  readonly bytes: Buffer;
  /** Records the arrival in the timeline. */
  readonly onArrival: (() => void) | undefined;
}

/** A listener on this port gets the connections to all ports that have none of their own. */
export const EVERY_PORT = -1;
/** How long a connection waits for a host that is running, but has not begun to listen. */
const STARTING_MS = 60_000;
/** A sender has to wait once its peer has this many bytes left to read, like the buffers of a real connection. */
const WINDOW_BYTES = 1 << 20;

/** For each host, the TCP of its latest process. */
const latest = new WeakMap<WorldNode, Tcp>();

/** The ports and connections of one process. */
export class Tcp {
  /**
   * The connections of which either end is open. They are ordered by this process's latest write to each, oldest first.
   */
  readonly ends: Set<ConnectionEnd> = new Set();
  /** The ports on which the process listens. A port that it has closed again maps to `undefined`. */
  readonly ports: Map<number, Listener | undefined> = new Map();
  hasConnected = false;
  /**
   * Whether the host has listened, and whether a client has tried to connect to it, in any of its starts during this
   * run.
   */
  readonly history: { hasListened: boolean; wasDialed: boolean };
  readonly process: Owner;
  /**
   * Connections that have arrived before the process began to listen. Each is kept as the function that will answer it.
   */
  private readonly early = new Set<() => void>();
  private lastPort = 49_151;

  constructor(process: Owner) {
    this.process = process;
    this.history = tcpOf(process.world, process.name)?.history ?? { hasListened: false, wasDialed: false };
    latest.set(process.world.node(process.name), this);
    process.onCrash(() => {
      for (const end of this.ends) end.close();
      for (const answer of this.early) answer();
      for (const each of [this.ends, this.ports]) each.clear();
    });
  }

  get isListening(): boolean {
    return [...this.ports.values()].some((listener) => listener !== undefined);
  }

  freePort(): number {
    return ++this.lastPort;
  }

  listen(port: number, listener: Listener): void {
    this.ports.set(port, listener);
    this.history.hasListened = true;
    for (const answer of this.early) this.process.world.after(0, answer);
  }

  listenerOn(port: number): Listener | undefined {
    return this.process.isAlive ? (this.ports.get(port) ?? this.ports.get(EVERY_PORT)) : undefined;
  }

  connect(host: NodeId, port: number): ConnectionEnd {
    const { process } = this;
    this.hasConnected = true;
    const end = new ConnectionEnd(process.world, [process.name, this.freePort()], [host, port]);
    if (process.isAlive) end.open(process, "connect");
    return end;
  }

  /**
   * Calls `answer` as soon as the process can decide about a connection. A real host would refuse connections while it
   * starts, but then each test would have to poll its servers first.
   */
  whenStarted(answer: () => void): void {
    if (!this.process.isAlive || this.ports.size > 0) return answer();
    const once = (): void => {
      if (this.early.delete(once)) answer();
    };
    this.early.add(once);
    this.process.world.after(STARTING_MS, once);
  }
}

/** One end of a connection. */
export class ConnectionEnd {
  readonly host: NodeId;
  readonly port: number;
  readonly peer: ConnectionEnd;
  /** The owner of this end must set the handler in the step in which it gets the end. */
  handler!: EndHandler;
  /** The listener that has accepted this end, if it is a server's. */
  listener: Listener | undefined;
  private readonly world: World;
  private readonly pipe: Pipe<Signal | Data>;
  /** The process that has this end open. */
  private process: Owner | undefined;
  /** The set in which that process lists this end. */
  private listed: Set<ConnectionEnd> | undefined;
  private hasEnded = false;
  /**
   * How many bytes this end has sent that the peer's code has not read yet. The sender waits while there are too many.
   */
  private unread = 0;
  private onRoom: (() => void) | undefined;

  constructor(world: World, local: readonly [NodeId, number], remote: readonly [NodeId, number], peer?: ConnectionEnd) {
    this.world = world;
    [this.host, this.port] = local;
    this.peer = peer ?? new ConnectionEnd(world, remote, local, this);
    this.pipe = new Pipe(world, this.host, remote[0], (packets) => this.peer.arrive(packets));
  }

  open(process: Owner, greeting: "connect" | "accept"): void {
    this.process = process;
    this.listed = process.tcp.ends.add(this);
    this.pipe.send(greeting);
  }

  write(bytes: Buffer, onArrival?: () => void): void {
    if (this.process === undefined || this.hasEnded) return;
    const { ends } = this.process.tcp;
    ends.delete(this);
    ends.add(this);
    this.unread += bytes.length;
    this.pipe.send({ bytes, onArrival });
  }

  /** Calls back as soon as the peer has room for more bytes, which is usually at once. */
  whenRoom(callback: () => void): void {
    if (this.unread < WINDOW_BYTES) callback();
    else this.onRoom = callback;
  }

  /** Tells the peer that this end's code has read `count` more bytes. */
  acknowledge(count: number): void {
    const { peer } = this;
    peer.unread -= count;
    if (peer.onRoom === undefined || peer.unread >= WINDOW_BYTES) return;
    peer.process?.after(0, peer.onRoom);
    peer.onRoom = undefined;
  }

  /** Ends the sending direction. */
  end(): void {
    if (this.process !== undefined && !this.hasEnded) this.pipe.send("end");
    this.hasEnded = true;
  }

  /**
   * Closes this end. What it has written still arrives, and data that reaches it later is answered with a reset.
   * @param isReset - By default, the peer gets a reset only if it waits for room to write, because it would wait for
   *   ever.
   */
  close(isReset: boolean = this.peer.onRoom !== undefined): void {
    if (this.process === undefined) return;
    if (isReset) this.pipe.send("reset");
    else this.end();
    this.forget();
  }

  /** Resets both ends at once, as a proxy or a firewall can. The bytes that are on their way are lost. */
  break(): void {
    for (const end of [this, this.peer]) end.fail("ECONNRESET");
  }

  private arrive(packets: readonly (Signal | Data)[]): void {
    let chunks: Data[] = [];
    for (const [i, packet] of packets.entries()) {
      if (typeof packet === "string") this.onSignal(packet);
      else if (chunks.push(packet) > 0 && typeof packets[i + 1] !== "object") {
        this.onData(chunks);
        chunks = [];
      }
    }
  }

  private onSignal(signal: Signal): void {
    if (signal === "connect") this.answer();
    else if (signal === "refuse") this.fail("ECONNREFUSED");
    else if (signal === "reset") this.fail("ECONNRESET");
    else if (signal === "end") this.process?.after(0, () => this.handler.onEnd());
    else this.process?.after(0, () => this.handler.onConnect?.());
  }

  private onData(chunks: readonly Data[]): void {
    if (this.process === undefined) return this.pipe.send("reset");
    this.process.after(0, () => {
      for (const { onArrival } of chunks) onArrival?.();
      this.handler.onData(Buffer.concat(chunks.map(({ bytes }) => bytes)));
    });
  }

  private answer(): void {
    const { process } = tcpOf(this.world, this.host)!;
    process.tcp.history.wasDialed = true;
    process.tcp.whenStarted(() => {
      // The client may have given up in the meantime.
      if (this.peer.process === undefined) return;
      const listener = (this.listener = process.tcp.listenerOn(this.port));
      if (listener === undefined) return this.pipe.send("refuse");
      this.open(process, "accept");
      process.after(0, () => listener.accept(this));
    });
  }

  private fail(code: "ECONNREFUSED" | "ECONNRESET"): void {
    this.process?.after(0, () => this.handler.onError(code));
    this.forget();
  }

  private forget(): void {
    this.process = undefined;
    // Until the peer has closed too, a reset can still destroy the last bytes that we sent.
    if (this.peer.process === undefined) for (const end of [this, this.peer]) end.listed?.delete(end);
  }
}

/** Returns the TCP of a host's latest process, which may have crashed. Members of the cluster have none. */
export function tcpOf(world: World, host: NodeId): Tcp | undefined {
  return latest.get(world.node(host));
}

/** Returns the IPv4 address of a host. */
export function addressOf({ simulation }: World, host: NodeId): string {
  const number = simulation.nodes.indexOf(host) + 1;
  return `10.0.${number >> 8}.${number & 255}`;
}

/** Returns the host that has this name or address. */
export function hostAt(world: World, address: string): NodeId | undefined {
  const isMeant = (host: NodeId): boolean =>
    host.toLowerCase() === address.toLowerCase() || addressOf(world, host) === address;
  return world.simulation.nodes.find((host) => tcpOf(world, host) !== undefined && isMeant(host));
}
