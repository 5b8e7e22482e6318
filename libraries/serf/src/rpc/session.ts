/** Executes the commands of one RPC client, and keeps its state: authentication, subscriptions and pending queries. */

import { createHash, timingSafeEqual } from "node:crypto";

import type { KeyOperation, QueryFilter, Tags } from "@quorate/gossip";

import type { Agent } from "../agent/agent.ts";
import { type AgentEvent, eventName, parseFilters, type PendingQuery, matches } from "../agent/event.ts";
import { AgentError, decodeBase64 } from "../agent/files.ts";
import type { EventHandlers } from "../agent/handlers.ts";
import { type LogHub, SERF_LEVELS, type SerfLevel } from "../agent/log-hub.ts";
import { agentStats } from "../agent/stats.ts";
import type { Connection, Request } from "./connection.ts";
import { type BodyCommand, type BodyOf, EMPTY_REPLIES, NO_COORDINATE, replies } from "./messages.ts";
import { memberFilter } from "./member-filter.ts";

const VERSION = 1;
const NS_PER_MS = 1_000_000;
/** Maximum number of Serf queries that have been passed to one client and still await its response. */
const PENDING = 1024;

export interface SessionOptions {
  readonly agent: Agent;
  readonly logs: LogHub;
  readonly handlers: EventHandlers;
  /** Password of the clients, if they need one. */
  readonly authKey: string | undefined;
  /** Called after a client has made the agent leave the cluster. */
  readonly onLeft: () => void;
}

export class Session {
  private readonly options: SessionOptions;
  private readonly connection: Connection;
  private hasHandshake = false;
  private isAuthenticated: boolean;
  /** Functions that end the subscriptions, by sequence number. */
  private readonly streams = new Map<number, () => void>();
  private monitor: { readonly seq: number; readonly end: () => void } | undefined;
  private readonly pending = new Map<number, PendingQuery>();
  private queries = 0;

  constructor(connection: Connection, options: SessionOptions) {
    this.connection = connection;
    this.options = options;
    this.isAuthenticated = options.authKey === undefined;
    connection.whenClosed(() => {
      this.monitor?.end();
      for (const end of this.streams.values()) end();
    });
  }

  /** Handles a request. Resolves to false if the connection should be closed. */
  async handle({ header, body }: Request): Promise<boolean> {
    const { command, seq } = header;
    if (command !== "handshake" && !this.hasHandshake) return this.refuse(seq, "Handshake required");
    if (command !== "handshake" && command !== "auth" && !this.isAuthenticated) {
      this.connection.reply(seq, "Authentication required");
      return true;
    }
    try {
      return await this.perform(command, seq, body);
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      this.connection.reply(seq, error.message, EMPTY_REPLIES.get(command));
      return true;
    }
  }

  private refuse(seq: number, error: string): false {
    this.connection.reply(seq, error);
    return false;
  }

  private async perform(command: string, seq: number, body: unknown): Promise<boolean> {
    // The cast is safe because the connection decoded the body according to this command.
    const of = <C extends BodyCommand>(_command: C): BodyOf<C> => body as BodyOf<C>;
    const done = (): true => (this.connection.reply(seq, ""), true);
    const { agent } = this.options;
    switch (command) {
      case "handshake":
        return this.handshake(seq, of(command).version);
      case "auth":
        return this.authenticate(seq, of(command).authKey);
      case "event": {
        const { name, payload, coalesce } = of(command);
        await agent.userEvent(name, payload, coalesce);
        return done();
      }
      case "force-leave": {
        const { node, prune } = of(command);
        await agent.forceLeave(node, prune);
        return done();
      }
      case "join": {
        const { existing, replay } = of(command);
        this.connection.reply(seq, "", [replies.join, { num: await agent.join(existing, replay) }]);
        return true;
      }
      case "members":
        this.connection.reply(seq, "", [replies.members, { members: agent.members() }]);
        return true;
      case "members-filtered": {
        const members = agent.members().filter(memberFilter(of(command)));
        this.connection.reply(seq, "", [replies.members, { members }]);
        return true;
      }
      case "tags":
        await agent.setTags(this.changedTags(of(command)));
        return done();
      case "leave":
        await agent.leave();
        this.connection.reply(seq, "");
        this.options.onLeft();
        return false;
      default:
        return this.performMore(command, seq, body);
    }
  }

  private async performMore(command: string, seq: number, body: unknown): Promise<boolean> {
    const of = <C extends BodyCommand>(_command: C): BodyOf<C> => body as BodyOf<C>;
    const { agent } = this.options;
    switch (command) {
      case "stream":
        return this.stream(seq, of(command).type);
      case "monitor":
        return this.watchLog(seq, of(command).logLevel);
      case "stop":
        return this.stop(seq, of(command).stop);
      case "install-key":
        return this.keys(seq, "install", of(command).key);
      case "use-key":
        return this.keys(seq, "use", of(command).key);
      case "remove-key":
        return this.keys(seq, "remove", of(command).key);
      case "list-keys":
        return this.keys(seq, "list", "");
      case "query":
        return this.query(seq, of(command));
      case "respond":
        return this.respond(seq, of(command));
      case "stats":
        this.connection.reply(seq, "", [replies.stats, agentStats(agent, this.options.handlers.all)]);
        return true;
      case "get-coordinate": {
        const coord = agent.coordinateOf(of(command).node);
        const reply = { coord: coord ?? NO_COORDINATE, ok: coord !== undefined };
        this.connection.reply(seq, "", [replies.coordinate, reply]);
        return true;
      }
      default:
        return this.refuse(seq, "Unsupported command");
    }
  }

  private handshake(seq: number, version: number): true {
    const error =
      version === VERSION ? (this.hasHandshake ? "Handshake already performed" : "") : "Unsupported IPC version";
    if (error === "") this.hasHandshake = true;
    this.connection.reply(seq, error);
    return true;
  }

  private authenticate(seq: number, key: string): boolean {
    const { authKey } = this.options;
    // As in Serf, an agent without a password accepts an empty one.
    const right = sameSecret(key, authKey ?? "");
    if (right) this.isAuthenticated = true;
    this.connection.reply(seq, right ? "" : "Invalid authentication token");
    // If an authenticated client sends a wrong password, close the connection, which also ends its subscriptions.
    return right || authKey === undefined || !this.isAuthenticated;
  }

  private changedTags({ tags, deleteTags }: BodyOf<"tags">): Tags {
    const own = Object.entries(this.options.agent.self().tags);
    const kept = own.filter(([tag]) => !deleteTags.includes(tag));
    return Object.fromEntries([...kept, ...tags]);
  }

  private stream(seq: number, type: string): true {
    const filters = parseFilters(type);
    const error =
      filters === undefined ? "Invalid event filter" : this.streams.has(seq) ? "Stream with given sequence exists" : "";
    this.connection.reply(seq, error);
    if (error !== "" || filters === undefined) return true;
    const end = this.options.agent.subscribe((event) => {
      if (filters.some((filter) => matches(filter, event))) this.sendEvent(seq, event);
    });
    this.streams.set(seq, end);
    return true;
  }

  private sendEvent(seq: number, event: AgentEvent): void {
    const { connection } = this;
    const name = eventName(event);
    switch (event.type) {
      case "members":
        return connection.publish(seq, [replies.memberEvent, { event: name, members: event.members }]);
      case "user": {
        const { ltime, name: of, payload, coalesce } = event;
        const record = { event: name, ltime, name: of, payload, coalesce };
        return connection.publish(seq, [replies.userEvent, record]);
      }
      case "query": {
        const { ltime, name: of, payload } = event.query;
        const record = { event: name, id: this.remember(event.query), ltime, name: of, payload };
        return connection.publish(seq, [replies.queryEvent, record]);
      }
    }
  }

  /** Remembers a query so that the client can respond to it. Returns the id by which the client refers to it. */
  private remember(query: PendingQuery): number {
    const now = performance.now();
    for (const [id, { deadline }] of this.pending) {
      if (deadline > now && this.pending.size < PENDING) break;
      this.pending.delete(id);
    }
    this.pending.set(++this.queries, query);
    return this.queries;
  }

  private async respond(seq: number, { id, payload }: BodyOf<"respond">): Promise<true> {
    const query = this.pending.get(id);
    if (query === undefined || query.deadline < performance.now()) {
      throw new AgentError("No pending queries matching ID");
    }
    await this.options.agent.respond(query, payload);
    this.pending.delete(id);
    this.connection.reply(seq, "");
    return true;
  }

  private watchLog(seq: number, asked: string): true {
    const level = asked.toUpperCase();
    const error = !isSerfLevel(level)
      ? `Unknown log level: ${level}`
      : this.monitor === undefined
        ? ""
        : "Monitor already exists";
    this.connection.reply(seq, error);
    if (error !== "" || !isSerfLevel(level)) return true;
    const onLine = (log: string): void => this.connection.publish(seq, [replies.log, { log }]);
    this.monitor = { seq, end: this.options.logs.watch({ level, onLine }) };
    return true;
  }

  private stop(seq: number, stopped: number): true {
    if (this.monitor?.seq === stopped) {
      this.monitor.end();
      this.monitor = undefined;
    }
    this.streams.get(stopped)?.();
    this.streams.delete(stopped);
    this.connection.reply(seq, "");
    return true;
  }

  private async keys(seq: number, operation: KeyOperation, text: string): Promise<true> {
    // Refuse key operations if there is no RPC password, because any user of this machine could then be the client.
    if (this.options.authKey === undefined) {
      throw new AgentError("key operations need a client with a password, and this agent has no RPC password");
    }
    const key = decodeBase64(text);
    if (key === undefined) throw new AgentError("the key is not base64");
    const { nodes, responses, errors, messages, keys } = await this.options.agent.keys(operation, key);
    // The error texts are those of Serf's key manager. The reply has a body even if it reports an error.
    const error =
      errors > 0
        ? `${errors}/${nodes} nodes reported failure`
        : responses === nodes
          ? ""
          : `${responses}/${nodes} nodes reported success`;
    const reply = {
      messages: new Map(messages),
      keys: new Map(keys),
      numNodes: nodes,
      numErr: errors,
      numResp: responses,
    };
    this.connection.reply(seq, error, [replies.keys, reply]);
    return true;
  }

  private async query(seq: number, asked: BodyOf<"query">): Promise<true> {
    const { name, payload, requestAck, relayFactor, timeoutNs } = asked;
    const { connection } = this;
    const send = (type: "ack" | "response" | "done", from: string, bytes: Uint8Array | undefined): void =>
      connection.publish(seq, [replies.queryRecord, { type, from, payload: bytes }]);
    let early: (() => void)[] | undefined = [];
    // Hold back acks and responses until the reply to the request itself has been sent.
    const later = (act: () => void): void => void (early === undefined ? act() : early.push(act));
    await this.options.agent.query(
      {
        name,
        payload,
        ack: requestAck,
        relayFactor,
        filters: filtersOf(asked),
        timeoutMs: timeoutNs > 0 ? timeoutNs / NS_PER_MS : undefined,
      },
      {
        onAck: (from) => later(() => send("ack", from, undefined)),
        onResponse: (from, bytes) => later(() => send("response", from, bytes)),
        onDone: () => later(() => send("done", "", undefined)),
      },
    );
    connection.reply(seq, "");
    const waiting = early;
    early = undefined;
    for (const act of waiting) act();
    return true;
  }
}

function filtersOf({ filterNodes, filterTags }: BodyOf<"query">): readonly QueryFilter[] {
  const nodes: QueryFilter[] = filterNodes.length === 0 ? [] : [{ type: "nodes", names: filterNodes }];
  const tags = [...filterTags].map(([tag, expression]) => ({ type: "tag", tag, expression }) as const);
  return [...nodes, ...tags];
}

function isSerfLevel(level: string): level is SerfLevel {
  return SERF_LEVELS.some((each) => each === level);
}

/** Compares in constant time. */
function sameSecret(a: string, b: string): boolean {
  const digest = (text: string): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}
