/** A Serf agent: runs the gossip process on memberlist's transport, and offers its requests as methods. */

import {
  type Address as GossipAddress,
  type Coordinate,
  type SerfVocabulary,
  type JoinFailure,
  type KeyOperation,
  type KeyOutcome,
  type SerfMember,
  type MemberStatus,
  type SerfOutput,
  type QueryRequest,
  Serf,
  type Tags,
} from "@quorate/gossip";
import { Driver } from "@quorate/host";
import { asError, messageOf, unreachable } from "@quorate/kernel";
import { type Address, Turn } from "@quorate/net";
import { type Logger } from "@quorate/net/logging";

import { GossipTransport } from "../transport/transport.ts";
import { layersBytes } from "../wire/packet.ts";
import { serfWire } from "../wire/wire.ts";
import { advertised, resolveJoin } from "./addresses.ts";
import { type AgentConfig, DEFAULT_PORT, protocolConfig } from "./config.ts";
import type { AgentEvent, PendingQuery } from "./event.ts";
import { AgentError, writeTags } from "./files.ts";
import { performKeyRequest } from "./keys.ts";
import { LagWatch } from "./lag-watch.ts";
import { NoteLog } from "./note-log.ts";
import { NoSnapshot, SnapshotFile } from "./snapshot.ts";
import { lineCodec } from "./snapshot-lines.ts";

/** Receives the responses to a query. */
export interface QuerySink {
  onAck(from: string): void;
  onResponse(from: string, payload: Uint8Array): void;
  onDone(): void;
}

export interface AgentOptions {
  readonly config: AgentConfig;
  readonly logger: Logger;
  /** Called when the agent has stopped because of an error, or because another node has its name. */
  readonly onStopped: (reason: Error) => void;
}

type Request = SerfVocabulary["Request"];
type Response = SerfVocabulary["Response"];

/** The group id of the Serf process, which is the only process on this transport. */
const GROUP = 0;
/**
 * How often the seeds' names are resolved again. An agent that is alone does so sooner, because it is waiting for them.
 */
const RESOLVE_MS = 30_000;
const RESOLVE_ALONE_MS = 2000;

export class Agent {
  readonly config: AgentConfig;
  readonly logger: Logger;
  private readonly options: AgentOptions;
  private readonly transport: GossipTransport;
  private readonly notes: NoteLog;
  private readonly listeners = new Set<(event: AgentEvent) => void>();
  private readonly queries = new Map<string, QuerySink>();
  private running: Running | undefined;
  private ended = false;
  /** Whether the agent is leaving or has left, in which case it must not announce itself again. */
  private leaving = false;
  private resolveTimer: NodeJS.Timeout | undefined;

  constructor(options: AgentOptions) {
    const { config, logger } = options;
    this.options = options;
    this.config = config;
    this.logger = logger;
    this.notes = new NoteLog(logger);
    this.transport = new GossipTransport({
      layers: config,
      logger,
      streamTimeoutMs: protocolConfig(config, serfWire, layersBytes(config)).streamTimeoutMs,
      onError: (error) => this.fail(error),
    });
  }

  /**
   * Opens the port and starts. Returns the advertised address.
   * @throws AgentError, ListenError, or the system's error for a file. After an error nothing is running.
   */
  async start(): Promise<Address> {
    const { config, logger } = this;
    const port = await this.transport.open(config.bind);
    const onDurable = (place: number): void => driver.onDurable(place);
    const { at, snapshot } = this.prepare(port, onDurable);
    const process = new Serf(protocolConfig(config, serfWire, layersBytes(config)));
    const driver = new Driver<SerfVocabulary>({
      self: at.text,
      group: GROUP,
      process,
      messages: NO_CODEC,
      records: lineCodec,
      log: snapshot,
      transport: this.transport,
      turn: new Turn(),
      onOutput: (output) => this.onOutput(output),
      onNote: (note) => this.notes.note(note),
      onError: (error) => logger.error({ err: error }, "a request failed"),
      onFatal: (error) => this.fail(asError(error)),
      stopped: { type: "refused", reason: "the agent is stopped" },
    });
    if (snapshot instanceof SnapshotFile) for (const line of snapshot.recovered) driver.recover(line);
    const lag = new LagWatch((lateMs) => {
      logger.warn({ lateMs }, "the event loop was blocked");
      driver.request({ type: "lagged" }, () => {});
    });
    this.running = { process, driver, snapshot, lag, address: at.text };
    this.transport.deliverTo(driver);
    logger.info({ address: at.text, node: config.name }, "agent started");
    driver.start();
    return at.address;
  }

  /** Determines the advertised address and opens the snapshot. If either fails, it closes the gossip port. */
  private prepare(port: number, onDurable: (place: number) => void): Prepared {
    const { config, logger } = this;
    const { snapshotPath } = config;
    try {
      const at = advertised(config, port);
      const snapshot =
        snapshotPath === undefined ? new NoSnapshot(onDurable) : new SnapshotFile(snapshotPath, logger, onDurable);
      return { at, snapshot };
    } catch (error) {
      this.transport.close();
      if (error instanceof AgentError) throw error;
      throw new AgentError(`cannot open the snapshot: ${messageOf(error)}`);
    }
  }

  /**
   * Stops the agent. It does not leave the cluster, so other members see a failure unless {@link leave} was called
   * first.
   */
  stop(): void {
    this.ended = true;
    const { running } = this;
    this.running = undefined;
    clearTimeout(this.resolveTimer);
    running?.lag.stop();
    running?.driver.stop();
    this.transport.close();
    running?.snapshot.close();
    for (const sink of this.queries.values()) sink.onDone();
    this.queries.clear();
  }

  get isRunning(): boolean {
    return this.running !== undefined;
  }

  get counters(): GossipTransport["counters"] {
    return this.transport.counters;
  }

  /** How many of each type of note (diagnostic event) the protocol has emitted. */
  get noteCounts(): ReadonlyMap<string, number> {
    return this.notes.counts;
  }

  /** Calls `listener` for each event. Returns a function that ends the subscription. */
  subscribe(listener: (event: AgentEvent) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** All known members, this node included. */
  members(): readonly SerfMember[] {
    return this.running?.process.memberList() ?? [];
  }

  self(): SerfMember {
    const self = this.members().find(({ name }) => name === this.config.name);
    if (self === undefined) throw new AgentError("the agent is stopped");
    return self;
  }

  coordinateOf(node: string): Coordinate | undefined {
    return this.running?.process.coordinateOf(node);
  }

  /** Stats for `serf info`. */
  stats(): Readonly<Record<string, number>> {
    if (this.running === undefined) return {};
    const { process } = this.running;
    const members = process.memberList();
    const { intents, events, queries } = process.swim.states.broadcasts;
    const [memberTime, eventTime, queryTime] = process.clockTimes;
    const count = (status: MemberStatus): number => members.filter((member) => member.status === status).length;
    return {
      members: members.length,
      failed: count("failed"),
      left: count("left"),
      health_score: process.swim.health,
      member_time: memberTime,
      event_time: eventTime,
      query_time: queryTime,
      intent_queue: intents.size,
      event_queue: events.size,
      query_queue: queries.size,
    };
  }

  /**
   * Joins a cluster through each address, which is a host name or an IP address, with or without a port. Returns the
   * number of nodes that replied.
   * @throws AgentError if no node replied, or if this agent is leaving.
   */
  async join(targets: readonly string[], replay: boolean): Promise<number> {
    const resolved = await resolveJoin(targets, this.config.bind.port || DEFAULT_PORT);
    const failures: JoinFailure[] = [...resolved.failures];
    let contacted = 0;
    if (resolved.addresses.length > 0) {
      this.checkNotLeaving();
      const addresses: readonly GossipAddress[] = resolved.addresses;
      const response = await this.ask({ type: "join", addresses, replay });
      if (response.type === "refused") throw new AgentError(response.reason);
      if (response.type !== "joined") throw unexpected(response);
      contacted = response.contacted;
      failures.push(...response.failures);
    }
    if (contacted === 0 && targets.length > 0) {
      const reasons = failures.map(({ address, reason }) => `${address}: ${reason}`).join("; ");
      throw new AgentError(`no address could be joined: ${reasons}`);
    }
    this.logger.info({ contacted, failures }, "joined");
    return contacted;
  }

  /**
   * Tells the gossip process the addresses of its seeds, now and whenever DNS changes them. It then looks for members
   * there for as long as it runs (gossip-G49).
   */
  async watchSeeds(targets: readonly string[]): Promise<void> {
    if (targets.length === 0) return;
    const { addresses } = await resolveJoin(targets, this.config.bind.port || DEFAULT_PORT);
    if (this.running === undefined) return;
    const waitMs = this.members().length < 2 ? RESOLVE_ALONE_MS : RESOLVE_MS;
    this.resolveTimer = setTimeout(() => void this.watchSeeds(targets), waitMs).unref();
    await this.ask({ type: "setSeeds", addresses });
  }

  /** Leaves the cluster. Resolves once that was gossiped. */
  async leave(): Promise<void> {
    this.leaving = true;
    await this.accepted({ type: "leave" });
  }

  async userEvent(name: string, payload: Uint8Array, coalesce: boolean): Promise<void> {
    await this.accepted({ type: "userEvent", name, payload, coalesce });
  }

  /** Sends a query. Returns a function that ends it before its timeout. @throws AgentError */
  async query(query: Omit<QueryRequest, "type">, sink: QuerySink): Promise<() => void> {
    const { driver } = this.mustRun();
    return new Promise((resolve, reject) => {
      // Register `sink` in the callback itself rather than after an `await`, because the first responses may arrive
      // right after the callback.
      driver.request({ type: "query", ...query }, (response) => {
        if (response.type !== "asked") return reject(refusal(response));
        const { ltime, id } = response;
        this.queries.set(keyOf(ltime, id), sink);
        resolve(() => this.running?.driver.request({ type: "endQuery", ltime, id }, () => {}));
      });
    });
  }

  /** Responds to a received query. @throws AgentError, for example if it has timed out. */
  async respond({ ltime, id }: PendingQuery, payload: Uint8Array): Promise<void> {
    await this.accepted({ type: "respond", ltime, id, payload });
  }

  /** Publishes new tags, and writes them to the tags file if there is one. */
  async setTags(tags: Tags): Promise<void> {
    const { tagsFile } = this.config;
    this.checkNotLeaving();
    await this.accepted({ type: "setTags", tags });
    if (tagsFile === undefined) return;
    try {
      writeTags(tagsFile, tags);
    } catch (error) {
      throw new AgentError(`the tags are set, but cannot be written: ${messageOf(error)}`);
    }
  }

  async forceLeave(node: string, prune: boolean): Promise<void> {
    await this.accepted({ type: "forceLeave", node, prune });
  }

  /** Performs a key operation at all members. @throws AgentError if it was refused. */
  async keys(operation: KeyOperation, key: Uint8Array): Promise<KeyOutcome> {
    const response = await this.ask({ type: "key", operation, key });
    if (response.type !== "keys") throw refusal(response);
    return response.outcome;
  }

  private ask(request: Request): Promise<Response> {
    const { driver } = this.mustRun();
    return new Promise((resolve) => driver.request(request, resolve));
  }

  private async accepted(request: Request): Promise<Response> {
    const response = await this.ask(request);
    if (response.type === "refused") throw new AgentError(response.reason);
    return response;
  }

  private checkNotLeaving(): void {
    if (this.leaving) throw new AgentError("the agent is leaving the cluster: restart it to join again");
  }

  private mustRun(): Running {
    if (this.running === undefined) throw new AgentError("the agent is stopped");
    return this.running;
  }

  private onOutput(output: SerfOutput): void {
    switch (output.type) {
      case "members": {
        const { change, members } = output;
        const names = members.map(({ name, address }) => `${name} ${address}`);
        this.logger.info({ members: names }, `member-${change}`);
        return this.publish({ type: "members", change, members });
      }
      case "userEvent": {
        const { ltime, name, payload, coalesce } = output.event;
        this.logger.info({ event: name, ltime }, "user event");
        return this.publish({ type: "user", ltime, name, payload, coalesce });
      }
      case "query": {
        const { ltime, id, name, payload, timeoutMs } = output.query;
        this.logger.info({ query: name, ltime }, "query");
        const deadline = performance.now() + timeoutMs;
        return this.publish({ type: "query", query: { ltime, id, name, payload, deadline } });
      }
      case "keyRequest":
        return this.onKeyRequest(output);
      case "queryAck":
        return this.queries.get(keyOf(output.ltime, output.id))?.onAck(output.from);
      case "queryResponse": {
        const sink = this.queries.get(keyOf(output.ltime, output.id));
        return sink?.onResponse(output.from, output.payload);
      }
      case "queryDone": {
        const key = keyOf(output.ltime, output.id);
        const sink = this.queries.get(key);
        this.queries.delete(key);
        return sink?.onDone();
      }
      case "nameTaken":
        return this.fail(new AgentError(`the cluster already has a member ${this.config.name} at ${output.by}`));
      default:
        return unreachable(output);
    }
  }

  private onKeyRequest({ ltime, id, operation, key }: Extract<SerfOutput, { type: "keyRequest" }>): void {
    const answer = performKeyRequest(operation, key, this.config, this.logger);
    this.running?.driver.request({ type: "keyDone", ltime, id, answer }, () => {});
  }

  private publish(event: AgentEvent): void {
    // A listener may subscribe or unsubscribe others. Those that it adds must not get this event.
    for (const listener of Array.from(this.listeners)) if (this.listeners.has(listener)) listener(event);
  }

  private fail(error: Error): void {
    if (this.ended) return;
    this.logger.fatal({ reason: error.message }, "the agent is stopping");
    // Stop asynchronously, so that the process can finish its current step.
    setImmediate(() => {
      if (this.ended) return;
      this.stop();
      this.options.onStopped(error);
    });
  }
}

interface Prepared {
  readonly at: ReturnType<typeof advertised>;
  readonly snapshot: SnapshotFile | NoSnapshot;
}

interface Running {
  readonly process: Serf;
  readonly driver: Driver<SerfVocabulary>;
  readonly snapshot: SnapshotFile | NoSnapshot;
  readonly lag: LagWatch;
  readonly address: GossipAddress;
}

/**
 * A placeholder that the driver requires. It is never called, because the transport encodes messages in memberlist's
 * format itself.
 */
const NO_CODEC = {
  write: () => {
    throw new Error("the transport encodes gossip messages");
  },
  read: () => {
    throw new Error("the transport decodes gossip messages");
  },
};

function keyOf(ltime: number, id: number): string {
  return `${ltime}/${id}`;
}

function refusal(response: Response): Error {
  return response.type === "refused" ? new AgentError(response.reason) : unexpected(response);
}

function unexpected(response: Response): Error {
  return new Error(`unexpected response: ${response.type}`);
}
