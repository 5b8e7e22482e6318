/**
 * Serf's queries: messages to all members that match a filter. Each of them
 * responds directly to the node that sent the query.
 */

import type { Context, RequestId } from "@quorate/kernel";

import { digits } from "../logarithm.ts";
import type { Address, MemberRecord, Name } from "../swim/member.ts";
import { randomMembers } from "../swim/random-members.ts";
import type { Swim } from "../swim/swim.ts";
import type { SerfConfig } from "./config.ts";
import { matchesFilters } from "./filter.ts";
import { INTERNAL } from "./internal-queries.ts";
import { LamportClock } from "./lamport.ts";
import { type LTime, LTIME_MAX, type Query, type QueryResponse, type SerfMessage } from "./messages.ts";
import type { QueryRequest, QueryTimer, SerfTimer, SerfVocabulary } from "./vocabulary.ts";
import { RecentMessages } from "./recent-messages.ts";

type Ctx = Context<SerfVocabulary>;

/** A query that this node sent and that has not timed out. */
export interface OpenQuery {
  readonly ltime: LTime;
  readonly id: number;
  /**
   * Why the query was sent. Responses to a user's query are output one by one, while those to an internal query are
   * collected.
   */
  readonly purpose:
    | { readonly type: "user" }
    | { readonly type: "conflict" }
    | { readonly type: "key"; readonly request: RequestId };
  readonly acks: Set<Name>;
  readonly responses: Map<Name, Uint8Array>;
}

/** A query that this node received and may respond to. */
interface ReceivedQuery {
  readonly query: Query;
  readonly expiresAt: number;
}

/** The lowest version of Serf's protocol that relays responses. */
const RELAY_VERSION = 5;

const NO_PAYLOAD: Uint8Array = new Uint8Array(0);

export class Queries {
  readonly clock: LamportClock = new LamportClock();
  private readonly recent: RecentMessages<number>;
  private readonly open: Map<string, OpenQuery> = new Map();
  private readonly received: Map<string, ReceivedQuery> = new Map();
  private readonly config: SerfConfig;

  constructor(config: SerfConfig) {
    this.config = config;
    this.recent = new RecentMessages(config.queryBuffer);
  }

  onRequest(ctx: Ctx, swim: Swim, request: RequestId, query: QueryRequest): void {
    if (query.name.startsWith(INTERNAL) && (query.name !== `${INTERNAL}ping` || query.payload.length > 0)) {
      // Use the same error text as HashiCorp's agent, because the `serf` command prints it to the user.
      const reason = `Queries cannot contain the '${INTERNAL}' prefix`;
      return ctx.replyEagerly(request, { type: "refused", reason });
    }
    const sent = this.begin(ctx, swim, query, { type: "user" });
    if (typeof sent === "string") {
      return ctx.replyEagerly(request, { type: "refused", reason: sent });
    }
    this.onQuery(ctx, swim, sent);
    const { ltime, id, timeoutMs } = sent;
    ctx.replyEagerly(request, { type: "asked", ltime, id, timeoutMs });
  }

  /**
   * Registers a new query of this node. Returns the message to pass to {@link onQuery}, or the reason why the query is
   * refused.
   */
  begin(ctx: Ctx, swim: Swim, request: QueryRequest, purpose: OpenQuery["purpose"]): Query | string {
    const { config } = this;
    if (this.open.size >= config.queriesMax) return "too many queries are open";
    const { name, payload, filters, ack, relayFactor } = request;
    const defaultMs = config.gossipIntervalMs * config.queryTimeoutMult * digits(swim.members.known);
    const query: Query = {
      type: "query",
      ltime: this.clock.time,
      id: ctx.choose(0x1_0000_0000),
      source: ctx.self,
      sourceNode: config.name,
      filters,
      ack,
      noBroadcast: false,
      relayFactor,
      timeoutMs: request.timeoutMs ?? defaultMs,
      name,
      payload,
    };
    const bytes = config.wire.partBytes({ type: "user", body: query });
    if (bytes > config.queryBytes) {
      return `a query must have at most ${config.queryBytes} bytes, but this one has ${bytes}`;
    }
    this.clock.increment();
    const { ltime, id } = query;
    const key = queryKey(ltime, id);
    this.open.set(key, { ltime, id, purpose, acks: new Set(), responses: new Map() });
    ctx.setTimer(`query:${key}`, query.timeoutMs);
    return query;
  }

  /**
   * Handles a query. If it is new, it is gossiped further, and delivered to the application if this node matches its
   * filters. One of Serf's internal queries is not delivered but returned, so that the caller can answer it.
   */
  onQuery(ctx: Ctx, swim: Swim, query: Query): Query | undefined {
    const { ltime, id, filters } = query;
    if (ltime >= LTIME_MAX) return undefined;
    this.clock.witness(ltime);
    if (!this.recent.add(this.clock, ltime, id, (a, b) => a === b)) return undefined;
    const { broadcasts, self } = swim.states;
    if (!query.noBroadcast) broadcasts.putUser(ctx, "queries", queryKey(ltime, id), query);
    const { wire } = this.config;
    if (!matchesFilters(filters, self.name, wire.unpackTags(self.meta), wire)) return undefined;
    if (query.ack) this.send(ctx, swim, query, true, NO_PAYLOAD);
    if (query.name.startsWith(INTERNAL)) return query;
    this.awaitResponse(ctx, query);
    ctx.outputEagerly({ type: "query", query });
    return undefined;
  }

  /** Keeps a received query until it is answered. Beyond `queriesMax` the oldest are dropped. */
  awaitResponse(ctx: Ctx, query: Query): void {
    const { queriesMax } = this.config;
    if (this.received.size >= queriesMax) {
      for (const [key, { expiresAt }] of this.received) {
        if (expiresAt < ctx.now) this.received.delete(key);
      }
      for (const oldest of this.received.keys()) {
        if (this.received.size < queriesMax) break;
        this.received.delete(oldest);
        ctx.note({ type: "dropped", what: "query", count: 1 });
      }
    }
    const expiresAt = ctx.now + query.timeoutMs;
    this.received.set(queryKey(query.ltime, query.id), { query, expiresAt });
  }

  /** Sends this node's response to a query that it received. */
  respond(
    ctx: Ctx,
    swim: Swim,
    request: RequestId,
    { ltime, id }: Pick<Query, "ltime" | "id">,
    payload: Uint8Array,
  ): void {
    const received = this.received.get(queryKey(ltime, id));
    const { responseBytes } = this.config;
    const refuse = (reason: string) => ctx.replyEagerly(request, { type: "refused", reason });
    if (received === undefined) return refuse("no such query, or it was answered");
    if (ctx.now > received.expiresAt) return refuse("the query has timed out");
    if (payload.length > responseBytes) {
      return refuse(`a response must have at most ${responseBytes} bytes`);
    }
    this.received.delete(queryKey(ltime, id));
    this.send(ctx, swim, received.query, false, payload);
    ctx.replyEagerly(request, { type: "done" });
  }

  /**
   * Sends a response to the node that asked the query. In case that packet is lost, it also sends copies by way of
   * `relayFactor` other members (gossip-G54).
   */
  send(ctx: Ctx, swim: Swim, query: Query, ack: boolean, payload: Uint8Array): void {
    const { ltime, id, source: destination, sourceNode: destinationName, relayFactor } = query;
    const from = this.config.name;
    const body: QueryResponse = { type: "queryResponse", ltime, id, from, ack, payload };
    sendMessage(ctx, destination, body);
    if (relayFactor === 0 || swim.members.known < relayFactor + 1) return;
    const isRelay = ({ state, versions, address }: MemberRecord) =>
      state === "alive" && versions[1] >= RELAY_VERSION && address !== destination;
    const relays = randomMembers(ctx, swim.states, Math.min(relayFactor, 255), isRelay);
    for (const { address } of relays) {
      sendMessage(ctx, address, { type: "relay", destination, destinationName, body });
    }
  }

  /**
   * Counts the first response and the first acknowledgement of each member (gossip-G53).
   *
   * @returns The key of an internal query to which all members have now responded.
   */
  onResponse(ctx: Ctx, { members }: Swim, response: QueryResponse): string | undefined {
    const { ltime, id, from, ack, payload } = response;
    const key = queryKey(ltime, id);
    const open = this.open.get(key);
    // Cap the number of responses, so that forged sender names cannot exhaust memory.
    if (open === undefined || open.responses.size + open.acks.size > 4 * members.known) {
      return undefined;
    }
    const isUser = open.purpose.type === "user";
    if (ack) {
      if (open.acks.has(from)) return undefined;
      open.acks.add(from);
      if (isUser) ctx.outputEagerly({ type: "queryAck", ltime, id, from });
      return undefined;
    }
    if (open.responses.has(from)) return undefined;
    open.responses.set(from, isUser ? NO_PAYLOAD : payload);
    if (isUser) ctx.outputEagerly({ type: "queryResponse", ltime, id, from, payload });
    return open.purpose.type === "key" && open.responses.size >= members.present ? key : undefined;
  }

  /** Closes and returns a query, because it has timed out or all members have responded. */
  end(ctx: Ctx, key: string): OpenQuery | undefined {
    const open = this.open.get(key);
    if (open === undefined) return undefined;
    this.open.delete(key);
    const { ltime, id } = open;
    ctx.cancelTimer(`query:${queryKey(ltime, id)}`);
    if (open.purpose.type === "user") ctx.outputEagerly({ type: "queryDone", ltime, id });
    return open;
  }

  /** Rejects queries from before `ltime`. */
  ignoreBefore(ltime: LTime): void {
    this.recent.floor = Math.max(this.recent.floor, ltime);
  }
}

/** Sends a message in a packet of its own, with no broadcasts piggybacked, as Serf does. */
export function sendMessage(ctx: Ctx, to: Address, body: SerfMessage): void {
  ctx.sendEagerly(to, { type: "packet", parts: [{ type: "user", body }], checksum: false });
}

/** Whether a timer is the timeout of an open query. */
export function isQueryTimer(timer: SerfTimer): timer is QueryTimer {
  return timer.startsWith("query:");
}

export function queryKey(ltime: LTime, id: number): `${LTime}/${number}` {
  return `${ltime}/${id}`;
}
