import { EventEmitter } from "node:events";

import {
  collectionOf,
  DATA_TYPES,
  type DataType,
  type Member,
  type MeshOutput,
  nameOf,
  ownerOf,
  type Tags,
  typeOf,
} from "@quorate/mesh";

import { checkKey, type Json, MeshCounter, MeshPresence, MeshRegister, MeshSet, NamedValue } from "./data-types.ts";
import { MeshError } from "./errors.ts";
import { LocalMember } from "./local-member.ts";
import { checkTags, type MeshOptions, type MeshSettings, meshSettings } from "./options.ts";
import { publicationOf, type Subscriber, Topics } from "./topics.ts";

export interface MeshChange {
  readonly type: DataType;
  readonly name: string;
  /** The elements of a set or the keys of a presence that may have changed; empty for the other types. */
  readonly keys: readonly string[];
}

export interface MeshEvents {
  /**
   * A value was written or deleted, on this member or another, or has expired. Writes in the same turn of the event
   * loop produce one event.
   */
  change: [change: MeshChange];
  /** Another member has joined, or is reachable again. */
  join: [member: Member];
  /** Another member has left, has failed, or is unreachable. */
  leave: [member: Member];
  /** Another member has changed its tags. */
  update: [member: Member];
  /**
   * This many published messages, of any topics, will never reach this member, because it was cut off for longer than
   * the others keep them. Reload whatever the messages keep up to date. Without a listener, this becomes a `warning`.
   */
  missed: [count: number];
  /**
   * This member was absent for so long that the others dropped it. It continues as a new member with their data, and
   * loses any writes that had not reached them. Its presence entries are restored automatically.
   */
  pruned: [];
  /** A problem that does not stop the member. If there is no listener, it is emitted as a Node process warning. */
  warning: [warning: MeshError];
  /** The member has stopped because its disk has failed. */
  error: [error: MeshError];
}

const REPLICATE_MS = 10_000;
/** How long a leaving member tries to hand over its last writes. */
const HANDOVER_MS = 5000;

/**
 * Replicated data without a leader or a server, in the processes of an application. Reads and writes are local and
 * continue during a partition; replicas converge afterwards.
 *
 * @example
 * const mesh = await Mesh.join({ name: "web-1", port: 7946, seeds: ["10.0.0.2:7946"], secret });
 * mesh.counter("visits").increment();
 * mesh.on("change", ({ name }) => console.log(`${name} has changed`));
 * await mesh.leave();
 */
export class Mesh extends EventEmitter<MeshEvents> {
  private readonly member: LocalMember;
  private readonly name: string;
  private readonly topics = new Topics();
  /** Events are queued here until `join` has returned and the application can add listeners, so that it misses none. */
  private backlog: (() => void)[] | undefined = [];
  /**
   * The names that are used by two different data types. They are remembered so that each conflict is reported only
   * once.
   */
  private readonly conflicts = new Set<string>();
  private wrongSecret: MeshError | undefined;
  private leaving: Promise<void> | undefined;

  private constructor(settings: MeshSettings) {
    super();
    this.name = settings.name;
    this.member = new LocalMember(settings, {
      onOutput: (output) => this.onOutput(output),
      onWarning: (warning) => this.warn(warning),
      onFailure: (error) => this.later(() => this.emit("error", error)),
    });
  }

  /**
   * Starts a member, and resolves once it has received another member's data. If that takes more than 30 seconds, it
   * resolves with a warning. If no seed answers, the member starts alone with a warning, and keeps trying the seeds.
   * @throws TypeError for invalid options, MeshError `wrongSecret` if a seed has another secret, or the system's error if the
   *   port or `dataDir` is in use.
   * @example
   * const first = await Mesh.join({ name: "a", port: 0 });
   * const second = await Mesh.join({ name: "b", port: 0, seeds: [first.address] });
   */
  static async join(options: MeshOptions): Promise<Mesh> {
    const mesh = new Mesh(meshSettings(options));
    try {
      await mesh.start();
    } catch (error) {
      await mesh.member.stop();
      throw error;
    }
    setImmediate(() => {
      for (const emit of mesh.backlog!) queueMicrotask(emit);
      mesh.backlog = undefined;
    });
    return mesh;
  }

  /** The `host:port` at which other members reach this one. They can use it as a seed. */
  get address(): string {
    return this.member.address;
  }

  /** The reachable members, this one included, sorted by name. */
  get members(): Member[] {
    return [...this.member.node.members.values()].toSorted((a, b) => a.name.localeCompare(b.name));
  }

  /**
   * Replaces this member's tags. The other members get an `update` event, usually within a second.
   * @throws TypeError if a value is not a string or the tags are too large; MeshError `closed` after `leave`.
   * @example
   * mesh.setTags({ role: "worker", state: "draining" });
   */
  setTags(tags: Tags): void {
    this.member.write({ type: "tags", tags: checkTags(this.name, tags) });
  }

  /**
   * Returns the member that is responsible for a key, which may be this one. With `tags`, only members that have all of
   * those tags are considered, and the result is `undefined` if there is none.
   *
   * Members with the same member list pick the same owner. When a member joins or leaves, only its own share of the
   * keys moves. While that news spreads, and during a partition, a key can have two owners, so this is not a lock.
   * @throws MeshError `closed` after `leave`.
   * @example
   * const owner = mesh.owner("user/7");
   * if (owner.address !== mesh.address) return fetch(`${owner.tags.url}/users/7`);
   */
  owner(key: string): Member;
  /**
   * Returns the member that is responsible for a key among those that have all of `tags`, if any has them.
   * @example
   * const worker = mesh.owner("video/7", { role: "encoder" });
   */
  owner(key: string, tags: Tags): Member | undefined;
  owner(key: string, tags: Tags = {}): Member | undefined {
    if (typeof key !== "string") throw new TypeError("a key must be a string");
    if (this.member.closed !== undefined) throw this.member.closed;
    return ownerOf(key, this.member.node.members.values(), tags);
  }

  /**
   * Sends a message to the topic's subscribers on all members, including this one. It returns at once.
   *
   * Each subscriber receives this member's messages in order and at most once. Lost messages are sent again for up to a
   * minute. A member that still lacks them then gets the `missed` event. If this process crashes right after the call,
   * the message may reach nobody.
   * @param message - A JSON value or a `Uint8Array`, of up to 512 KiB.
   * @throws TypeError for a value that JSON would change; MeshError `tooLarge`, or `closed` after `leave`.
   * @example
   * mesh.publish("invalidate", { key: "user/7" });
   */
  publish(topic: string, message: unknown): void {
    this.member.write({ type: "publish", ...publicationOf(topic, message) });
  }

  /**
   * Calls `subscriber` with each message that any member publishes to the topic from now on, and with that member's
   * name. Returns a function that unsubscribes.
   * @example
   * const unsubscribe = mesh.subscribe("invalidate", ({ key }) => cache.delete(key));
   */
  subscribe<T = Json>(topic: string, subscriber: Subscriber<T>): () => void {
    return this.topics.subscribe(topic, subscriber);
  }

  /**
   * Returns the counter with this name.
   * @throws MeshError `wrongType` if the name has data of another type, as do `set`, `register` and `presence`.
   * @example
   * mesh.counter("visits").increment();
   */
  counter(name: string): MeshCounter {
    return new MeshCounter(this.place("counter", name));
  }

  /**
   * Returns the set with this name.
   * @example
   * mesh.set("beta-users").add("u7");
   */
  set(name: string): MeshSet {
    return new MeshSet(this.place("set", name));
  }

  /**
   * Returns the register with this name.
   * @example
   * mesh.register("cart/7").set({ pens: 3 });
   */
  register<T = Json>(name: string): MeshRegister<T> {
    return new MeshRegister(this.place("register", name));
  }

  /**
   * Returns the presence list with this name.
   * @example
   * mesh.presence("room/1").track("u7", {});
   */
  presence<T = Json>(name: string): MeshPresence<T> {
    return new MeshPresence(this.place("presence", name));
  }

  /**
   * Returns the names that have data and begin with `prefix`, sorted. It looks at all names, which takes a few
   * milliseconds for 100,000 of them.
   * @example
   * for (const name of mesh.names("cart/")) console.log(name, mesh.register(name).values);
   */
  names(prefix: string = ""): string[] {
    const { store } = this.member.node.replica;
    const collections = store.collections(checkKey("a prefix", prefix), Date.now());
    return [...new Set(collections.map(nameOf))].toSorted();
  }

  /**
   * Deletes the data with this name, whatever its type, and frees its memory on all members. The name can then be used
   * for any type.
   * @example
   * for (const name of mesh.names("cart/")) mesh.delete(name);
   */
  delete(name: string): void {
    checkKey("a name", name);
    for (const type of DATA_TYPES) new NamedValue(this.member, collectionOf(type, name)).clear();
  }

  /**
   * Resolves when `replicas` members, including this one, have all of this member's earlier writes. Members with a
   * `dataDir` count once the writes are on their disk.
   * @param options.timeoutMs - Default 10 seconds.
   * @throws MeshError `timeout` if too few members have confirmed in time. The writes are not undone, and may still reach the
   *   others. `pruned` if this member was absent for too long, so that its writes may be lost. `closed` if it has left.
   * @example
   * mesh.set("revoked").add(token);
   * await mesh.replicated(3);
   */
  async replicated(replicas: number, options: { readonly timeoutMs?: number } = {}): Promise<void> {
    const { timeoutMs = REPLICATE_MS } = options;
    if (!Number.isSafeInteger(replicas) || replicas < 1 || !(timeoutMs > 0)) {
      throw new RangeError("replicas must be a positive integer, and timeoutMs positive");
    }
    const response = await this.member.request({ type: "replicate", replicas, timeoutMs });
    if (response.type === "stopped") throw this.member.closed!;
    if (response.type === "pruned") throw new MeshError("pruned", "this member was pruned: its writes may be lost");
    if (response.type !== "timeout") return;
    const reached = `${response.replicas} of ${replicas} replicas`;
    throw new MeshError("timeout", `the writes have reached ${reached} within ${timeoutMs} ms`);
  }

  /**
   * Hands the last writes over to another member, ends this member's presence, and releases the port and the directory. Later
   * writes throw.
   *
   * If no member confirms the writes within 5 s, it emits a `warning`, and they may be lost.
   * @throws the system's error if the data directory cannot be closed. An unreachable member is no error.
   * @example
   * process.once("SIGTERM", () => mesh.leave());
   */
  leave(): Promise<void> {
    return (this.leaving ??= this.handOver());
  }

  private async start(): Promise<void> {
    await this.member.start();
    const response = await this.member.request({ type: "join" });
    if (response.type === "stopped") throw this.member.closed!;
    if (response.type === "incomplete")
      this.warn(new MeshError("timeout", "the data of the other members has not arrived yet"));
    if (response.type !== "alone" || response.failures.length === 0) return;
    if (this.wrongSecret !== undefined) throw this.wrongSecret;
    const seeds = response.failures
      .map(({ address, reason }) => `${address}: ${this.member.seedFaults.get(address) ?? reason}`)
      .join(", ");
    this.warn(new MeshError("unreachable", `no seed has answered (${seeds}); this member is alone until one does`));
  }

  private async handOver(): Promise<void> {
    const { member } = this;
    member.closed ??= new MeshError("closed", "this member has left the mesh");
    const replicas = Math.min(2, member.node.members.size);
    const { type } = await member.request({ type: "replicate", replicas, timeoutMs: HANDOVER_MS });
    if (type === "timeout") this.warn(new MeshError("timeout", "no other member has confirmed the last writes"));
    await member.request({ type: "leave" });
    await member.stop();
  }

  private place(type: DataType, name: string): NamedValue {
    const place = new NamedValue(this.member, collectionOf(type, checkKey("a name", name)));
    place.checkType();
    return place;
  }

  private onOutput(output: MeshOutput): void {
    if (output.type === "messages") return this.topics.deliver(output.batch);
    if (output.type === "missed") return this.later(() => this.reportMissed(output.count));
    if (output.type === "pruned") return this.later(() => this.emit("pruned"));
    if (output.type !== "change") return this.later(() => this.emit(output.type, output.member));
    const [type, name] = [typeOf(output.collection)!, nameOf(output.collection)];
    const place = new NamedValue(this.member, output.collection);
    const conflict = place.store.has(output.collection, Date.now()) ? place.conflict() : undefined;
    if (conflict !== undefined && !this.conflicts.has(name)) this.warn(conflict);
    if (conflict === undefined) this.conflicts.delete(name);
    else this.conflicts.add(name);
    const keys = type === "set" || type === "presence" ? output.keys : [];
    this.later(() => this.emit("change", { type, name, keys }));
  }

  private reportMissed(count: number): void {
    if (this.emit("missed", count)) return;
    this.warn(new MeshError("missed", `${count} published messages have not reached this member`));
  }

  private warn(warning: MeshError): void {
    if (warning.code === "wrongSecret") this.wrongSecret = warning;
    this.later(() => this.emit("warning", warning) || process.emitWarning(warning));
  }

  /**
   * Emits an event outside the protocol's current step, so that listeners can write, and so that their errors do not
   * stop the member.
   */
  private later(emit: () => unknown): void {
    if (this.backlog === undefined) queueMicrotask(emit);
    else this.backlog.push(emit);
  }
}
