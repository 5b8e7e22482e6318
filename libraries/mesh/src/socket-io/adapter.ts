/**
 * A Socket.IO adapter that connects the instances of a server through a mesh. Like the Redis adapter, it extends the
 * in-memory adapter: each call takes effect on this instance, and a message makes the other instances do the same.
 * Decision 0060 explains why it does not extend Socket.IO's `ClusterAdapter`.
 */

import { EventEmitter } from "node:events";

import { checkTimeout, QuorateError } from "@quorate/calls";
import { checkOptionNames, type OptionNames, shownValue, unreachable } from "@quorate/kernel";
import { CLOCK_TOLERANCE_MS } from "@quorate/mesh";
import { packageFault } from "@quorate/net/optional-packages";
import { type Namespace, Server, type ServerOptions, type Socket } from "socket.io";

import { Mesh } from "../mesh.ts";
import { JoinTimes } from "./join-times.ts";
import { Channel, type Receiver, type Reply } from "./channel.ts";

export interface MeshAdapterOptions {
  /**
   * The prefix of the topic that the adapter uses in the mesh. Give each application its own, if
   * several share a mesh. The default is `socket.io`.
   */
  readonly key?: string | undefined;
  /**
   * How long `fetchSockets` and `serverSideEmitWithAck` wait for the other instances, in milliseconds. The default is
   * 5000. `io.timeout(ms).fetchSockets()` overrides it for one call.
   */
  readonly timeoutMs?: number | undefined;
}

type Adapter = Namespace["adapter"];
type BroadcastOptions = Parameters<Adapter["broadcast"]>[1];
type Room = Parameters<Adapter["del"]>[1];

/** {@link BroadcastOptions} in a form that JSON can carry. */
interface Selection {
  readonly rooms: readonly Room[];
  readonly except: readonly Room[];
  readonly flags: NonNullable<BroadcastOptions["flags"]>;
  /** The time of day at which the call was made, unless the caller knows that the clocks differ. */
  readonly calledMs: number | undefined;
}

type Message =
  | { readonly type: "broadcast" | "broadcastWithAck"; readonly to: Selection; readonly packet: object }
  | { readonly type: "join" | "leave"; readonly to: Selection; readonly rooms: Room[] }
  | { readonly type: "disconnect"; readonly to: Selection; readonly close: boolean }
  | { readonly type: "fetch"; readonly to: Selection }
  | { readonly type: "emit" | "emitWithAck"; readonly packet: [string, ...unknown[]] };

/** An instance first says how many of its clients got an event, and then passes on each client's acknowledgement. */
type AckAnswer = { readonly clients: number } | { readonly ack: unknown };

const OPTIONS: OptionNames<MeshAdapterOptions> = { key: true, timeoutMs: true };
/** Socket.IO can leave sockets out only by their rooms. So a late call puts them into this room while it runs. */
const LATECOMERS = "\0latecomers";

/**
 * Socket.IO's in-memory adapter, which is a new server's default. It is taken from there because applications do not
 * depend on its package, `socket.io-adapter`, and package managers such as pnpm would hide that from us.
 */
const MemoryAdapter = new Server().adapter() as new (namespace: Namespace) => Adapter;

/**
 * Returns an adapter for Socket.IO's `adapter` option. Broadcasts, rooms, acknowledgements, `fetchSockets` and
 * `serverSideEmit` then work across all instances that have joined the mesh, as they do with the Redis adapter.
 *
 * Close Socket.IO before the mesh. If an instance does not answer in time, `fetchSockets` and `serverSideEmitWithAck`
 * reject with a QuorateError `unavailable`.
 * @throws TypeError or RangeError for an invalid option, or if the installed `socket.io` is too old. The server
 *   throws a TypeError if it has the `connectionStateRecovery` option, which this adapter does not support.
 * @example
 * const mesh = await Mesh.join({ name: "web-1", seeds: ["web.internal"], secret });
 * const io = new Server(httpServer, { adapter: createAdapter(mesh) });
 */
export function createAdapter(mesh: Mesh, options: MeshAdapterOptions = {}): ServerOptions["adapter"] {
  if (!(mesh instanceof Mesh)) throw new TypeError("createAdapter needs a mesh: pass the result of await Mesh.join()");
  checkOptionNames(options, OPTIONS);
  const { key = "socket.io", timeoutMs = 5000 } = options;
  checkTimeout(timeoutMs);
  if (typeof key !== "string" || !/^[ -"$-~]{1,200}$/.test(key)) {
    throw new TypeError(`key is ${shownValue(key)}, but must be 1 to 200 ASCII characters other than #`);
  }
  const fault = packageFault(["socket.io"], import.meta.url);
  if (fault !== undefined) throw new TypeError(fault);
  const channels = new WeakMap<Server, Channel<Message>>();
  // Socket.IO calls this with `new` for each namespace, so it cannot be an arrow function.
  return function (namespace: Namespace) {
    if (namespace.server._opts.connectionStateRecovery) {
      throw new TypeError(
        "this adapter cannot recover a client's state, so a client would miss the events that are sent while it reconnects. " +
          "Remove the connectionStateRecovery option, and let clients reload their data when they connect",
      );
    }
    const channel = channels.getOrInsertComputed(namespace.server, () => new Channel(mesh, key));
    return new MeshAdapter(namespace, channel, timeoutMs);
  };
}

class MeshAdapter extends MemoryAdapter implements Receiver<Message> {
  private readonly channel: Channel<Message>;
  private readonly namespace: Namespace;
  private readonly timeoutMs: number;
  private readonly joinTimes = new JoinTimes();
  /**
   * While a late call runs, the time at which it was made. A late `socketsJoin` counts from then, so that the sockets
   * get the events that followed it.
   */
  private lateCallMs: number | undefined;

  constructor(namespace: Namespace, channel: Channel<Message>, timeoutMs: number) {
    super(namespace);
    this.namespace = namespace;
    this.timeoutMs = timeoutMs;
    this.channel = channel;
    channel.receivers.set(namespace.name, this);
    this.on("join-room", (room: Room, id: string) => this.joinTimes.onJoin(id, room, this.lateCallMs ?? Date.now()));
    this.on("leave-room", (room: Room, id: string) => this.joinTimes.onLeave(id, room));
  }

  get isInUse(): boolean {
    return this.namespace.adapter === this;
  }

  override close(): void {
    this.channel.receivers.delete(this.namespace.name);
    // Dynamic namespaces come and go, but the main one closes only with its server.
    if (this.namespace.name === "/") this.channel.close();
  }

  override serverCount(): Promise<number> {
    return Promise.resolve(1 + this.channel.others.length);
  }

  override broadcast(packet: object, options: BroadcastOptions): void {
    if (!isLocal(options))
      this.channel.send(this.namespace.name, { type: "broadcast", to: this.selectionOf(options), packet }, true);
    super.broadcast(packet, options);
  }

  override broadcastWithAck(
    packet: object,
    options: BroadcastOptions,
    onCount: (clients: number) => void,
    onAck: (ack: unknown) => void,
  ): void {
    const onAnswer = (answer: AckAnswer): boolean => {
      if ("clients" in answer) onCount(answer.clients);
      else onAck(answer.ack);
      return "clients" in answer;
    };
    // Socket.IO waits for a count from each of `serverCount` instances, even if the broadcast is local.
    if (isLocal(options)) for (const _ of this.channel.others) onCount(0);
    else {
      const message = { type: "broadcastWithAck", to: this.selectionOf(options), packet } as const;
      const answers = { onAnswer, onAbsent: () => onCount(0) };
      this.channel.ask(this.namespace.name, message, options.flags?.timeout ?? 0, answers, true);
    }
    super.broadcastWithAck(packet, options, onCount, onAck);
  }

  override addSockets(options: BroadcastOptions, rooms: Room[]): void {
    if (!isLocal(options))
      this.channel.send(this.namespace.name, { type: "join", to: this.selectionOf(options), rooms });
    super.addSockets(options, rooms);
  }

  override delSockets(options: BroadcastOptions, rooms: Room[]): void {
    if (!isLocal(options))
      this.channel.send(this.namespace.name, { type: "leave", to: this.selectionOf(options), rooms });
    super.delSockets(options, rooms);
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): void {
    if (!isLocal(options))
      this.channel.send(this.namespace.name, { type: "disconnect", to: this.selectionOf(options), close });
    super.disconnectSockets(options, close);
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const own: Promise<unknown[]> = super.fetchSockets(options);
    if (isLocal(options)) return own;
    const message = { type: "fetch", to: this.selectionOf(options) } as const;
    const others = await this.collect(message, options.flags?.timeout ?? this.timeoutMs);
    return (await own).concat(...others);
  }

  override serverSideEmit(packet: [string, ...unknown[]]): void {
    const callback = packet.at(-1);
    if (typeof callback !== "function") return this.channel.send(this.namespace.name, { type: "emit", packet });
    const [event, ...values] = packet;
    const message: Message = { type: "emitWithAck", packet: [event, ...values.slice(0, -1)] };
    this.gather(message, this.timeoutMs, (error, answers) => queueMicrotask(() => callback(error, answers)));
  }

  private collect(message: Message, timeoutMs: number): Promise<unknown[]> {
    return new Promise((resolve, reject) => {
      this.gather(message, timeoutMs, (error, answers) => (error === null ? resolve(answers) : reject(error)));
    });
  }

  /** Asks every other instance for one answer. */
  private gather(message: Message, timeoutMs: number, done: (error: Error | null, answers: unknown[]) => void): void {
    const answers: unknown[] = [];
    const onEnd = (missing: number): void => {
      if (missing === 0) return done(null, answers);
      const text = `timeout reached: only ${answers.length} of ${answers.length + missing} other instances have answered`;
      done(new QuorateError("unavailable", text, message.type === "emitWithAck" ? "unknown" : "never"), answers);
    };
    this.channel.ask(this.namespace.name, message, timeoutMs, {
      onAnswer: (answer) => answers.push(answer) > 0,
      onEnd,
    });
  }

  private selectionOf({ rooms, except = new Set(), flags = {} }: BroadcastOptions): Selection {
    const calledMs = this.channel.mesh.hasClockSkew ? undefined : Date.now();
    return { rooms: [...rooms], except: [...except], flags, calledMs };
  }

  /**
   * Carries out another instance's call. If it is late, it affects only the sockets that were there when it was made.
   */
  onMessage(message: Message, reply: Reply): Promise<void> | void {
    if (!("to" in message)) return this.execute(message, reply);
    const { rooms, except, calledMs = Infinity } = message.to;
    // In doubt a socket gets the event, because a wrong clock must not make it miss one.
    const latestMs = calledMs + CLOCK_TOLERANCE_MS;
    if (latestMs >= Date.now() || this.channel.mesh.hasClockSkew) return this.execute(message, reply);
    this.rooms.set(LATECOMERS, new Set(this.arrivedAfter(latestMs, rooms)));
    this.lateCallMs = calledMs;
    try {
      return this.execute({ ...message, to: { ...message.to, except: [...except, LATECOMERS] } }, reply);
    } finally {
      this.lateCallMs = undefined;
      this.rooms.delete(LATECOMERS);
    }
  }

  /**
   * Returns the ids of the sockets that came into these rooms after `wallMs`. No rooms stand for the whole namespace.
   */
  private arrivedAfter(wallMs: number, rooms: readonly Room[]): readonly string[] {
    const { sockets } = this.namespace;
    if (rooms.length === 0) return [...sockets.keys()].filter((id) => sockets.get(id)!.handshake.issued > wallMs);
    const ids = rooms.flatMap((room) => [...(this.rooms.get(room) ?? [])]);
    return ids.filter((id) => !this.joinTimes.wasIn(id, rooms, wallMs));
  }

  private execute(message: Message, reply: Reply): Promise<void> | void {
    switch (message.type) {
      case "broadcast":
        return super.broadcast(message.packet, optionsOf(message.to));
      case "broadcastWithAck": {
        const onAck = (ack: unknown): void => reply({ ack }, true);
        return super.broadcastWithAck(message.packet, optionsOf(message.to), (clients) => reply({ clients }), onAck);
      }
      case "join":
        return super.addSockets(optionsOf(message.to), message.rooms);
      case "leave":
        return super.delSockets(optionsOf(message.to), message.rooms);
      case "disconnect":
        return super.disconnectSockets(optionsOf(message.to), message.close);
      case "fetch":
        return super.fetchSockets(optionsOf(message.to)).then((sockets: Socket[]) => reply(sockets.map(detailsOf)));
      case "emit":
        // A namespace's own `emit` sends to its clients. The one that it has overridden calls the server's listeners.
        return void EventEmitter.prototype.emit.apply(this.namespace, message.packet);
      case "emitWithAck":
        return void EventEmitter.prototype.emit.apply(this.namespace, [...message.packet, once(reply)]);
      default:
        return unreachable(message);
    }
  }
}

function isLocal({ flags }: BroadcastOptions): boolean {
  return flags?.local === true;
}

function optionsOf({ rooms, except, flags }: Selection): BroadcastOptions {
  return { rooms: new Set(rooms), except: new Set(except), flags };
}

function detailsOf({ id, handshake, rooms, data }: Socket): object {
  // express-session adds its `sessionStore` to the handshake, and that has cycles.
  return { id, handshake: { ...handshake, sessionStore: undefined }, rooms: [...rooms], data };
}

/** Returns a callback for the application, of which only the first call counts. */
function once(reply: Reply): (answer: unknown) => void {
  let isCalled = false;
  return (answer) => {
    if (!isCalled) reply(answer);
    isCalled = true;
  };
}
