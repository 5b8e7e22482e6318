import { EventEmitter } from "node:events";

import {
  atMost,
  type CallOptions,
  checkCall,
  type CloseOptions,
  closeTimeout,
  FatalReporter,
  notify,
  QuorateError,
  waitFor,
} from "@quorate/calls";
import { publicError } from "@quorate/host/public-error";
import { checkWholeNumber, didYouMean, refuseOptions } from "@quorate/kernel";
import {
  collectionOf,
  DATA_TYPES,
  type DataType,
  type Found,
  type Member,
  type MeshOutput,
  nameOf,
  ownerOf,
  type SeedFailure,
  type Tags,
  typeOf,
} from "@quorate/mesh";

import {
  checkKey,
  checkName,
  checkString,
  type Json,
  MeshCounter,
  MeshPresence,
  MeshRegister,
  MeshSet,
  NamedValue,
  RESERVED,
} from "./data-types.ts";
import { MeshError, type Warning } from "./errors.ts";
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
   * the others keep them, or because a burst has exceeded `burstBytes`. Reload whatever the messages keep up to date.
   * Without a listener, this is logged as a warning.
   */
  missed: [count: number];
  /**
   * This member was absent for so long that the others dropped it. It continues as a new member with their data, and
   * loses any writes that had not reached them. Its presence entries are restored automatically. Without a
   * listener, this is logged as a warning.
   */
  pruned: [];
  /**
   * The member has stopped because its disk has failed. The error is then a QuorateError `storage`. It also goes to the
   * `logger`, and is never thrown. Without a listener, a program that runs out of work and has not closed the member
   * ends with the status 1.
   */
  error: [error: Error];
}

const EVENTS: Readonly<Record<keyof MeshEvents, true>> = {
  change: true,
  join: true,
  leave: true,
  update: true,
  missed: true,
  pruned: true,
  error: true,
};
const JOIN_MS = 30_000;
const REPLICATE_MS = 10_000;
/** How long `close` may take by default. The published messages are kept no longer than that either. */
const CLOSE_MS = 60_000;
/** A closing member keeps this much of its time, but at most a fifth, for saying goodbye. */
const GOODBYE_MS = 1000;
/** If the handover has ended in time, a closing member may spend this long on saying goodbye. */
const LONG_GOODBYE_MS = 4000;

/**
 * Replicated data without a leader or a server, in the processes of an application. Reads and writes are local and
 * continue during a partition; replicas converge afterwards.
 *
 * @typeParam Messages - The type of each topic's messages, as given to {@link Mesh.join}. Without it, the type `Mesh`
 *   accepts every mesh, and does not check its messages.
 * @example
 * const mesh = await Mesh.join({ name: "web-1", seeds: ["10.0.0.2:7946"], secret });
 * mesh.counter("visits").increment();
 * mesh.on("change", ({ name }) => console.log(`${name} has changed`));
 * await mesh.close();
 */
// oxlint-disable-next-line no-explicit-any -- an interface is not assignable to a record of unknown values
export class Mesh<Messages = Record<string, any>> extends EventEmitter<MeshEvents> {
  private readonly member: LocalMember;
  private readonly settings: MeshSettings;
  private readonly topics: Topics;
  private readonly fatal: FatalReporter;
  /** Events are queued here until `join` has returned and the application can add listeners, so that it misses none. */
  private backlog: (() => void)[] | undefined = [];
  /**
   * The names that are used by two different data types. They are remembered so that each conflict is reported only
   * once.
   */
  private readonly conflicts = new Set<string>();
  /** The warnings about a wrong secret that have come during the join. */
  private readonly wrongSecrets: Warning[] = [];
  /** The Socket.IO adapter's requests that wait for other members' answers. */
  private readonly requests = new Set<Promise<void>>();
  /**
   * These are told when nothing listens at a member's address, which is long before the member counts as failed.
   * @internal
   */
  readonly refusalListeners: Set<(address: string) => void> = new Set();
  private closing: Promise<void> | undefined;

  private constructor(settings: MeshSettings) {
    super();
    (this as EventEmitter).on("newListener", checkEventName);
    for (const method of ["on", "once", "addListener"] as const) refuseListenerOptions(this, method);
    this.settings = settings;
    this.topics = new Topics(settings.logger);
    this.fatal = new FatalReporter(settings.logger, undefined);
    this.member = new LocalMember(settings, {
      onOutput: (output) => this.onOutput(output),
      onRefused: (address) => {
        for (const listener of this.refusalListeners) listener(address);
      },
      onWarning: (warning) => this.warn(warning),
      onFailure: (error) => this.later(() => this.reportFailure(error)),
    });
  }

  /**
   * Starts a member. It resolves once each seed has answered or failed, and the member has all data that those seeds
   * held when they answered. It warns about the seeds that have failed, and keeps trying them. If none answers, it
   * starts alone.
   * @typeParam Messages - The type of each topic's messages, such as `{ news: { title: string } }`. The compiler then
   *   checks `publish` and `subscribe`. Nothing is checked at run time. By default, any topic is allowed, and messages
   *   are `unknown`.
   * @throws TypeError or RangeError for invalid options. MeshError `wrongSecret` if a seed has another secret, or
   *   `unreachable` if a seed that this member reaches cannot connect back to it, and no running member has answered.
   *   QuorateError `address` if the port is in use, `storage` if `dataDir` cannot be used, `unavailable` if the data
   *   has not arrived within `timeoutMs` (by default 30 s), or `cancelled`. The port and the directory are then free
   *   again.
   * @example
   * const first = await Mesh.join({ name: "a", cluster: "shop", listen: "127.0.0.1:0" });
   * const second = await Mesh.join({ name: "b", cluster: "shop", listen: "127.0.0.1:0", seeds: [first.address] });
   */
  static async join<Messages = Record<string, unknown>>(options: MeshOptions): Promise<Mesh<Messages>> {
    const mesh = new Mesh<Messages>(meshSettings(options));
    const { signal, timeoutMs = JOIN_MS } = options;
    const started = mesh.member.start();
    try {
      await waitFor(
        started.then(() => mesh.joinSeeds()),
        { signal, timeoutMs },
        "the other members' data has not arrived",
      );
    } catch (error) {
      mesh.member.closed ??= new MeshError("closed", "this member has not joined the mesh");
      // Let the start finish first, because it may yet open the port or the directory.
      await started.catch(() => {});
      await mesh.member.stop().catch(() => {});
      throw publicError(withSources(error, mesh.member.node.joining.sources));
    }
    setImmediate(() => {
      for (const emit of mesh.backlog!) queueMicrotask(emit);
      mesh.backlog = undefined;
    });
    return mesh;
  }

  /**
   * The `host:port` at which other members reach this one. They can use it as a seed. If this member has started alone,
   * and neither its options nor its seeds name its address, the host may change once, when it first meets another
   * member.
   */
  get address(): string {
    return this.member.address;
  }

  /** The reachable members, this one included, sorted by name. */
  get members(): Member[] {
    return [...this.member.node.members.values()].toSorted((a, b) => a.name.localeCompare(b.name));
  }

  /**
   * Replaces this member's tags. The other members get an `update` event, usually within a second.
   * @throws TypeError if a value is not a string; RangeError if the tags are too large; MeshError `closed` after
   *   `close`.
   * @example
   * mesh.setTags({ role: "worker", state: "draining" });
   */
  setTags(tags: Tags, ...more: never[]): void {
    refuseOptions(more, "the tags replace all earlier ones, and do not expire");
    this.member.write({ type: "tags", tags: checkTags(this.settings.name, tags) });
  }

  /**
   * Returns the member that is responsible for a key, which may be this one. With `tags`, only members that have all of
   * those tags are considered, and the result is `undefined` if there is none.
   *
   * Members with the same member list pick the same owner. When a member joins or leaves, only its own share of the
   * keys moves. While that news spreads, and during a partition, a key can have two owners, so this is not a lock.
   * @throws MeshError `closed` after `close`.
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
    checkString("a key", key);
    if (Object(tags) !== tags) throw new TypeError('tags must be an object such as { role: "worker" }');
    if (this.member.closed !== undefined) throw this.member.closed;
    return ownerOf(key, this.member.node.members.values(), tags);
  }

  /**
   * Sends a message to the topic's subscribers on all members, including this one. It returns at once.
   *
   * Each subscriber receives this member's messages in order and at most once, and only after this member's earlier
   * writes have reached the subscriber's member. Lost messages are sent again for up to a
   * minute, as far as they fit into `burstBytes`. A member that still lacks them then gets the `missed` event, and this
   * one logs a warning with the reason `undelivered`. If this process crashes right after the call, the message may
   * reach nobody.
   * @param message - A JSON value or a `Uint8Array`, of up to 512 KiB. A replica's `version` counts as JSON, and
   *   arrives as a plain object.
   * @throws TypeError for a value that JSON would change; RangeError if it is too large; MeshError `closed` after
   *   `close`.
   * @example
   * mesh.publish("invalidate", { key: "user/7" });
   */
  publish<Topic extends keyof Messages & string>(topic: Topic, message: Messages[Topic], ...more: never[]): void {
    refuseOptions(more, "a message is delivered at once, and is not stored");
    this.member.write({ type: "publish", ...publicationOf(topic, message) });
  }

  /**
   * Calls `subscriber` with each message that any member publishes to the topic from now on, and with that member's
   * name. Returns a function that unsubscribes. If `subscriber` throws or rejects, the error is logged.
   * @throws MeshError `closed` after `close`.
   * @example
   * const mesh = await Mesh.join<{ invalidate: { key: string } }>({ name, seeds, secret });
   * const unsubscribe = mesh.subscribe("invalidate", ({ key }) => cache.delete(key));
   */
  subscribe<Topic extends keyof Messages & string>(
    topic: Topic,
    subscriber: Subscriber<Messages[Topic]>,
    ...more: never[]
  ): () => void {
    refuseOptions(more, "to unsubscribe, call the function that subscribe returns");
    if (this.member.closed !== undefined) throw this.member.closed;
    return this.topics.subscribe(topic, subscriber);
  }

  /**
   * Returns the counter with this name.
   * @throws MeshError `wrongType` if the name has data of another type, as do `set`, `register` and `presence`.
   * @example
   * mesh.counter("visits").increment();
   */
  counter(name: string, ...more: never[]): MeshCounter {
    refuseOptions(more, "pass ttlMs with each write");
    return new MeshCounter(this.namedValue("counter", name));
  }

  /**
   * Returns the set with this name.
   * @example
   * mesh.set("beta-users").add("u7");
   */
  set(name: string, ...more: never[]): MeshSet {
    refuseOptions(more, "pass ttlMs with each write");
    return new MeshSet(this.namedValue("set", name));
  }

  /**
   * Returns the register with this name.
   * @example
   * mesh.register("cart/7").set({ pens: 3 });
   */
  register<T = Json>(name: string, ...more: never[]): MeshRegister<T> {
    refuseOptions(more, "pass ttlMs with each write");
    return new MeshRegister(this.namedValue("register", name));
  }

  /**
   * Returns the presence list with this name.
   * @example
   * mesh.presence("room/1").track("u7", {});
   */
  presence<T = Json>(name: string, ...more: never[]): MeshPresence<T> {
    refuseOptions(more, "pass ttlMs with each write");
    return new MeshPresence(this.namedValue("presence", name));
  }

  /**
   * Returns the names that have data and begin with `prefix`, sorted. It looks at all names, which takes a few
   * milliseconds for 100,000 of them.
   * @example
   * for (const name of mesh.names("cart/")) console.log(name, mesh.register(name).values);
   */
  names(prefix: string = "", ...more: never[]): string[] {
    refuseOptions(more, "it returns all names with the prefix");
    const { member } = this;
    const all = member.node.replica.store.collections(checkKey("a prefix", prefix));
    const collections = all.filter((collection) => new NamedValue(member, collection).hasData);
    return [...new Set(collections.map(nameOf))].filter((name) => !name.startsWith(RESERVED)).toSorted();
  }

  /**
   * Deletes the data with this name, whatever its type, and frees its memory on all members. The name can then be used
   * for any type.
   * @example
   * for (const name of mesh.names("cart/")) mesh.delete(name);
   */
  delete(name: string, ...more: never[]): void {
    refuseOptions(more, "it deletes all data with this name");
    checkName(name);
    for (const type of DATA_TYPES) new NamedValue(this.member, collectionOf(type, name)).clear();
  }

  /**
   * Resolves when `replicas` members, including this one, have all of this member's earlier writes. Members with a
   * `dataDir` count once the writes are on their disk.
   * @param options - `timeoutMs` defaults to that of `join`, or else to 10 seconds.
   * @throws MeshError `timeout` (with the code `unavailable`) if too few members have confirmed in time, `pruned` if
   *   this member was absent for too long, or `closed`. QuorateError `cancelled` if the signal aborts. The writes are
   *   not undone and may still reach the others, so the `outcome` is `unknown` once the wait has begun.
   * @example
   * mesh.set("revoked").add(token);
   * await mesh.replicated(3);
   */
  async replicated(replicas: number, options: CallOptions = {}): Promise<void> {
    if (typeof replicas !== "number") throw new TypeError("replicas must be a number");
    checkWholeNumber("replicas", replicas, 1);
    checkCall(options);
    const { member, settings } = this;
    const { signal, timeoutMs = settings.timeoutMs ?? REPLICATE_MS } = options;
    if (member.closed !== undefined) throw member.closed;
    const response = await member.replicate(replicas, timeoutMs, signal);
    if (response.type === "stopped") throw new MeshError("closed", member.closed!.summary, "unknown");
    if (response.type === "pruned")
      throw new MeshError("pruned", "this member was pruned: its writes may be lost", "unknown");
    if (response.type !== "timeout") return;
    const reached = `${response.replicas} of ${replicas} replicas`;
    throw new MeshError("timeout", `the writes have reached ${reached} within ${timeoutMs} ms`, "unknown");
  }

  /**
   * Waits until a member that stays has all of this member's data and messages. It then ends this member's presence,
   * leaves the mesh, and releases the port and the directory. Later writes throw, but the local data can still be read.
   * @param options - `timeoutMs` defaults to a minute. If no member has taken the data over by then, or if all others
   *   have crashed, this member logs a warning with the reason `lastCopy`. Members that lack messages emit `missed`. If
   *   no time is left to say goodbye, the others notice the member's absence as they do after a crash.
   * @throws QuorateError `storage` if the data directory cannot be closed. An unreachable member is no error.
   * @example
   * process.on("SIGTERM", () => mesh.close());
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, CLOSE_MS);
    this.fatal.dismiss();
    await (this.closing ??= this.handOver(timeoutMs));
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async joinSeeds(): Promise<void> {
    const { member } = this;
    if (member.closed === undefined) await member.updateSeeds();
    if (member.closed !== undefined) throw member.closed;
    const response = await member.request({ type: "join" });
    if (response.type !== "joined") throw member.closed!;
    if (response.failures.length > 0) this.reportSeeds(response.found, response.failures);
  }

  /** @throws MeshError `wrongSecret` or `unreachable` if that is why a seed has failed. */
  private reportSeeds(found: Found, failures: readonly SeedFailure[]): void {
    // A seed that accepts our secret but connects with another one only seems silent, because we refuse its answer. A
    // process outside the mesh can cause the same warning, so it counts only if no member of the mesh has answered.
    const mayHaveRefused = found !== "members" && failures.some(({ reason }) => reason === "no answer in time");
    const wrong = this.wrongSecrets.find((each) => mayHaveRefused || failures.some((f) => f.address === each.address));
    if (wrong !== undefined) throw new MeshError("wrongSecret", wrong.message);
    const faults = new Map(this.member.seedFaults);
    for (const { address } of failures) {
      const fault = this.member.connectBackFault(address);
      if (fault === undefined) continue;
      faults.set(address, `it cannot connect back to ${this.address} (${fault})`);
      // A running member's answer shows that our address works, and one faulty seed must not keep every newcomer out.
      if (found === "members") continue;
      throw new MeshError(
        "unreachable",
        `this member reaches the seed ${address}, but the seed cannot connect back to ${this.address} (${fault}). ` +
          "Open that port in the firewall, or set listen and advertise so that the address leads to this member",
      );
    }
    const seeds = failures.map(({ address, reason }) => `${address}: ${faults.get(address) ?? reason}`).join(", ");
    const message =
      found === "nobody"
        ? `no seed has answered (${seeds}); this member is alone until one does`
        : `some seeds have not answered (${seeds}); if they are running, this member may lack their data until they do`;
    this.warn({ reason: "unreachable", message });
  }

  private async handOver(timeoutMs: number): Promise<void> {
    const { member } = this;
    const deadlineMs = performance.now() + timeoutMs;
    member.closed ??= new MeshError("closed", "this member has left the mesh");
    const hadOthers = member.node.members.size > 1 || member.node.hasSilentMembers;
    const response = member.request({ type: "handOver" });
    // Keep some of the time for saying goodbye, which spares the others a wait for their failure detectors.
    const waitMs = timeoutMs - Math.min(GOODBYE_MS, timeoutMs / 5);
    const [hasEnded] = await Promise.all([atMost(waitMs, response), atMost(waitMs, Promise.all(this.requests))]);
    const result = hasEnded ? await response : undefined;
    const outcome = result?.type;
    if (hadOthers && (result === undefined || (result.type === "last" && result.hasLostRecipient))) {
      const message =
        "no other member has confirmed in time that it has this member's data and messages, so some may be lost";
      this.warn({ reason: "lastCopy", message });
    } else if (outcome !== "done" && outcome !== "stopped" && this.hasVolatileData()) {
      const message = "no member stays to take over this member's data, so it is lost; to keep it, set dataDir";
      this.warn({ reason: "lastCopy", message });
    }
    const leftMs = Math.max(0, deadlineMs - performance.now());
    await atMost(Math.min(leftMs, hasEnded ? LONG_GOODBYE_MS : GOODBYE_MS), member.request({ type: "leave" }));
    await member.stop().catch((error: unknown) => Promise.reject(publicError(error)));
  }

  /** Whether this member has data that is only in memory. Presence does not count, because it ends with its member. */
  private hasVolatileData(): boolean {
    const { store } = this.member.node.replica;
    const isData = (collection: string): boolean =>
      typeOf(collection) !== "presence" && store.has(collection, Date.now());
    return this.settings.dataDir === undefined && store.collections("").some(isData);
  }

  private namedValue(type: DataType, name: string): NamedValue {
    const value = new NamedValue(this.member, collectionOf(type, checkName(name)));
    value.checkType();
    return value;
  }

  private onOutput(output: MeshOutput): void {
    if (output.type === "messages") return this.topics.deliver(output.batch);
    if (output.type === "direct") return this.topics.deliver({ name: output.name, messages: [output] });
    if (output.type === "missed") return this.later(() => this.reportMissed(output.count));
    if (output.type === "undelivered") return this.warn(undeliveredWarning(output.address, output.count));
    if (output.type === "clock") return this.warn(clockWarning(output.aheadMs));
    if (output.type === "pruned") {
      // A new member that has first taken a stale seed's state has nothing of its own to lose.
      const isNew = this.backlog !== undefined && !this.member.hasRecovered;
      return isNew ? undefined : this.later(() => this.reportPruned());
    }
    if (output.type !== "change") return this.later(() => this.announce(output.type, output.member));
    const [type, name] = [typeOf(output.collection)!, nameOf(output.collection)];
    if (name.startsWith(RESERVED)) return;
    const value = new NamedValue(this.member, output.collection);
    const conflict = value.hasData ? value.conflict() : undefined;
    if (conflict !== undefined && !this.conflicts.has(name))
      this.warn({ reason: "wrongType", message: conflict.message });
    if (conflict === undefined) this.conflicts.delete(name);
    else this.conflicts.add(name);
    const keys = type === "set" || type === "presence" ? output.keys : [];
    this.later(() => this.announce("change", { type, name, keys }));
  }

  /**
   * Works like `emit`, but calls each listener through `notify`, so that one that throws keeps no other from running.
   */
  private announce<Name extends keyof MeshEvents>(event: Name, ...values: MeshEvents[Name]): boolean {
    const listeners = (this as EventEmitter).rawListeners(event);
    for (const listener of listeners)
      notify(this.settings.logger, `a listener for ${event}`, () => Reflect.apply(listener, this, values));
    return listeners.length > 0;
  }

  private reportFailure(err: Error): void {
    this.fatal.report(err);
    if (this.announce("error", err) || this.closing !== undefined) this.fatal.dismiss();
  }

  private reportMissed(count: number): void {
    if (this.announce("missed", count)) return;
    this.warn({ reason: "missed", message: `${count} published messages have not reached this member` });
  }

  private reportPruned(): void {
    if (this.announce("pruned")) return;
    const message =
      "this member was absent for longer than pruneAfterMs, and has lost the writes that no other member had";
    this.warn({ reason: "pruned", message });
  }

  /** @internal */
  get isClosed(): boolean {
    return this.member.closed !== undefined;
  }

  /**
   * Whether this member has found that its clock is far from another member's.
   * @internal
   */
  get hasClockSkew(): boolean {
    return this.member.node.clockCheck.hasSkew;
  }

  /**
   * Makes `close` wait, within its timeout, until the returned function is called.
   * @internal
   */
  delayClose(): () => void {
    const { promise: request, resolve: finish } = Promise.withResolvers<void>();
    this.requests.add(request);
    return () => {
      this.requests.delete(request);
      finish();
    };
  }

  /**
   * Returns a presence list that the application cannot see or delete.
   * @internal
   */
  reservedPresence(name: string): MeshPresence {
    return new MeshPresence(new NamedValue(this.member, collectionOf("presence", RESERVED + name)));
  }

  /**
   * Sends a message that only the member at the address `to` needs. It may be lost if the connection breaks.
   * @internal
   */
  tell(to: string, topic: string, message: Uint8Array): void {
    this.member.write({ type: "tell", to, ...publicationOf(topic, message) });
  }

  /** @internal */
  warn(warning: Warning): void {
    if (warning.reason === "wrongSecret" && this.backlog !== undefined) this.wrongSecrets.push(warning);
    this.later(() => this.settings.logger.warn({ reason: warning.reason }, warning.message));
  }

  /** Emits an event outside the protocol's current step, so that listeners can write. */
  private later(emit: () => unknown): void {
    if (this.backlog === undefined) queueMicrotask(emit);
    else this.backlog.push(emit);
  }
}

/** Adds to a join's timeout the addresses from which data was expected, because they may differ from the seeds. */
function withSources(error: unknown, sources: readonly string[]): unknown {
  if (!(error instanceof QuorateError) || error.code !== "unavailable" || sources.length === 0) return error;
  const advice = "If this member cannot reach such an address, set advertise on that seed";
  return new QuorateError(
    "unavailable",
    `${error.summary}. The seeds that have it advertise ${sources.join(", ")}. ${advice}`,
    "never",
  );
}

function undeliveredWarning(address: string, count: number): Warning {
  return {
    reason: "undelivered",
    message: `${count} messages that this member has published will never reach ${address}, which was cut off or too far behind; publish more slowly, or raise burstBytes`,
  };
}

function clockWarning(aheadMs: number): Warning {
  const distance = `${(Math.abs(aheadMs) / 1000).toFixed(1)} s ${aheadMs > 0 ? "ahead of" : "behind"}`;
  return {
    reason: "clock",
    message: `this member's clock is ${distance} the other members', so data with a ttlMs expires at the wrong time; synchronise the clocks with NTP`,
  };
}

/** Makes a method of an emitter reject options such as `{ signal }`, which Node would ignore. */
function refuseListenerOptions(emitter: EventEmitter, method: "on" | "once" | "addListener"): void {
  const add = emitter[method].bind(emitter);
  emitter[method] = (event, listener, ...more: never[]) => {
    refuseOptions(more, "to remove the listener, call off");
    return add(event, listener);
  };
}

/** @throws TypeError for the name of an event that a mesh never emits. */
function checkEventName(name: string | symbol): void {
  if (typeof name === "symbol" || Object.hasOwn(EVENTS, name) || /^(new|remove)Listener$/.test(name)) return;
  const names = Object.keys(EVENTS);
  throw new TypeError(`${name} is not an event${didYouMean(name, names)}; the events are: ${names.join(", ")}`);
}
