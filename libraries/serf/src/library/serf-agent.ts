/**
 * The public API of the agent that `quorate agent` runs, for a program that is itself a member of a Serf cluster. This
 * file also loads in a browser, as all of `quorate/gossip` does, so it imports the agent only when one is started.
 */

import {
  atMost,
  CALL_OPTIONS,
  type CallOptions,
  checkCall,
  type CloseOptions,
  closeTimeout,
  LONGEST_TIMER_MS,
  FatalReporter,
  notify,
  QuorateError,
  waitFor,
} from "@quorate/calls";
import type { MemberChange, QueryFilter, SerfMember, Tags } from "@quorate/gossip";
import { checkWholeNumber, messageOf, type OptionNames, refuseOptions, utf8 } from "@quorate/kernel";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";

import type { Agent } from "../agent/agent.ts";
import type { AgentEvent, PendingQuery } from "../agent/event.ts";
import { checkTags, checkText, checkTexts, type SerfAgentOptions, type SerfQueryOptions } from "./options.ts";
import { joinSeeds } from "./seeds.ts";

/** The payload of an event, a query or a reply. */
export interface SerfPayload {
  readonly bytes: Uint8Array;
  /** The bytes, decoded as UTF-8. */
  readonly text: string;
}

/** One member's reply to a query. */
export interface SerfReply extends SerfPayload {
  /** The name of the member that has replied. */
  readonly from: string;
}

type MemberListener = (change: MemberChange, member: SerfMember) => unknown;
type Answer = string | Uint8Array | undefined;
type QueryHandler = (payload: SerfPayload) => Answer | Promise<Answer>;

const OPTIONS: OptionNames<SerfAgentOptions> = {
  ...CALL_OPTIONS,
  name: true,
  listen: true,
  advertise: true,
  seeds: true,
  secret: true,
  tags: true,
  profile: true,
  logger: true,
  onFatal: true,
};
const QUERY_OPTIONS: OptionNames<SerfQueryOptions> = {
  ...CALL_OPTIONS,
  names: true,
  tags: true,
  collectMs: true,
  maxReplies: true,
};
/** How long `close` waits by default. A leave takes about 2 s with the `lan` profile. */
const LEAVE_MS = 15_000;
const UNSUBSCRIBE = "to remove the listener, call the function that is returned";
const decoder = new TextDecoder();

/**
 * A member of a Serf cluster, beside other programs, `quorate agent` and HashiCorp's `serf agent`. It knows who is
 * alive, and broadcasts events and queries. It needs one port, however large the cluster is.
 *
 * Source: Das, Gupta and Motivala, _SWIM_ (2002); Dadgar, Phillips and Currey, _Lifeguard_ (2018); HashiCorp's Serf.
 * @example
 * const agent = await SerfAgent.start({ name: "web-1", listen: "127.0.0.1:0", tags: { role: "web" } });
 * agent.onMember((change, member) => console.log(change, member.name));
 * await agent.close();
 */
export class SerfAgent {
  /** The `host:port` through which other members can join this one. */
  readonly address: string;
  private readonly agent: Agent;
  private readonly logger: Log;
  private readonly fatal: FatalReporter;
  private readonly handlers = new Map<string, QueryHandler>();
  /** The queries that handlers are still working on. `close` waits for them. */
  private readonly answering = new Set<Promise<void>>();
  /** The functions that reject the calls in progress. */
  private readonly interruptions = new Set<() => void>();
  /** The error with which calls reject once the agent is closed or has stopped. */
  private ended: QuorateError | undefined;
  private closing: Promise<void> | undefined;

  private constructor(agent: Agent, address: string, logger: Log, fatal: FatalReporter) {
    this.agent = agent;
    this.address = address;
    this.logger = logger;
    this.fatal = fatal;
    agent.subscribe((event) => event.type === "query" && this.answer(event.query));
  }

  /**
   * Opens the agent's port, and joins the cluster of its `seeds`. It resolves when it has the member list of one of
   * them, or when each has failed once. In that case it logs a warning, starts alone, and keeps trying. Events from
   * before the join are not delivered, unless they are still spreading. If no running member answers and the cluster
   * finds this member later, it may get the last 512 events.
   * @throws TypeError or RangeError for a wrong option. QuorateError `address` if the port is in use, `cancelled`, or
   *   `unavailable` if you have set a `timeoutMs` and it has passed. The port is then free again.
   * @example
   * const agent = await SerfAgent.start({ name: "web-1", seeds: ["10.0.0.2", "10.0.0.3"], secret });
   */
  static async start(options: SerfAgentOptions): Promise<SerfAgent> {
    checkCall(options, OPTIONS);
    const { seeds = [], logger = consoleLog, onFatal } = options;
    checkLogger(logger);
    const fatal = new FatalReporter(logger, onFatal);
    const { startAgent } = await import("@quorate/serf/start-agent");
    const { agent, address } = await startAgent(options, logger, (cause) => {
      const err = new QuorateError("closed", `the agent has stopped: ${cause.message}`, "never", { cause });
      started.end(err);
      fatal.report(err, "the Serf agent has stopped");
    });
    const started: SerfAgent = new SerfAgent(agent, address, logger, fatal);
    try {
      await waitFor(joinSeeds(agent, seeds, logger), options, "no seed has answered");
    } catch (error) {
      await started.close({ timeoutMs: 0 });
      throw error;
    }
    return started;
  }

  /**
   * All members that this one knows, including itself, in no particular order. Those that have failed or left stay in
   * the list for a day, so look at their `status`. The list is empty once the agent is closed.
   */
  get members(): SerfMember[] {
    return [...this.agent.members()];
  }

  /**
   * Replaces this member's tags. The other members learn of that as an `update`.
   * @throws TypeError if a value is not a string, RangeError if the tags have more than 512 bytes, or QuorateError
   *   `closed`.
   * @example
   * await agent.setTags({ role: "web", state: "draining" });
   */
  async setTags(tags: Tags, options: CallOptions = {}): Promise<void> {
    checkTags(tags);
    this.check(options);
    await this.accepted(this.agent.setTags({ ...tags }));
  }

  /**
   * Broadcasts an event to all members, including this one, and resolves once it is queued for gossip. Each member
   * receives it at most once. Events can arrive in any order, and some are lost in a burst, and a member that is cut
   * off does not get them later.
   * @param payload - Together with the name, it may have 512 bytes.
   * @throws RangeError if the event is too large, or QuorateError `closed`.
   * @example
   * await agent.event("deploy", "v1.4.2");
   */
  async event(name: string, payload: string | Uint8Array = "", options: CallOptions = {}): Promise<void> {
    checkText("the event's name", name);
    this.check(options);
    await this.accepted(this.agent.userEvent(name, bytesOf(payload), false));
  }

  /**
   * Asks all members, including this one, and resolves to the replies that have arrived within `collectMs`. A reply is
   * one UDP packet, so it can be lost, and a member without a handler for the query sends none.
   * @param payload - Together with the name, the filters and the sender's address, it may have 1,024 bytes.
   * @throws RangeError if the query is too large, or 1,024 other calls are in progress. QuorateError `cancelled`,
   *   `closed`, or `unavailable` if you have set a `timeoutMs` that ends before `collectMs`. Members may have handled
   *   the query all the same.
   * @example
   * for (const { from, text } of await agent.query("load", "", { tags: { role: "web" } })) console.log(from, text);
   */
  async query(name: string, payload: string | Uint8Array = "", options: SerfQueryOptions = {}): Promise<SerfReply[]> {
    checkText("the query's name", name);
    this.check(options, QUERY_OPTIONS);
    const { collectMs, maxReplies = Infinity, signal, timeoutMs } = options;
    if (collectMs !== undefined) checkWholeNumber("collectMs", collectMs, 1, LONGEST_TIMER_MS);
    if (maxReplies !== Infinity) checkWholeNumber("maxReplies", maxReplies, 1);
    const filters = filtersOf(options);
    const query = { name, payload: bytesOf(payload), filters, ack: false, relayFactor: 0, timeoutMs: collectMs };
    let asked: Promise<() => void> | undefined;
    const collected = new Promise<SerfReply[]>((resolve, reject) => {
      const replies: SerfReply[] = [];
      const onResponse = (from: string, bytes: Uint8Array): void => {
        if (replies.length < maxReplies) replies.push({ from, ...payloadOf(bytes) });
        if (replies.length === maxReplies) resolve([...replies]);
      };
      // An agent that stops also ends its queries, whose replies are then incomplete.
      const onDone = (): void => (this.agent.isRunning ? resolve(replies) : undefined);
      asked = this.accepted(this.agent.query(query, { onAck: () => {}, onResponse, onDone }));
      asked.catch(reject);
    });
    try {
      return await this.wait(collected, { signal, timeoutMs });
    } finally {
      // End the query now, or it would count towards the limit of open queries until `collectMs` has passed.
      asked?.then((end) => end()).catch(() => {});
    }
  }

  /**
   * Calls `listener` whenever a member joins or returns (`join`), leaves (`leave`), fails (`failed`), changes its tags
   * (`update`), or is removed from the list a day after it has gone (`reap`). Returns a function that removes the
   * listener.
   * @example
   * agent.onMember((change, member) => change === "failed" && console.warn(`${member.name} has failed`));
   */
  onMember(listener: MemberListener, ...more: never[]): () => void {
    return this.listen(listener, more, (event) => {
      if (event.type !== "members") return;
      for (const member of event.members)
        notify(this.logger, "a listener for members", () => listener(event.change, member));
    });
  }

  /**
   * Calls `listener` for each event with this name. Returns a function that removes the listener.
   * @example
   * agent.onEvent("deploy", ({ text }) => console.log(`deploying ${text}`));
   */
  onEvent(name: string, listener: (payload: SerfPayload) => unknown, ...more: never[]): () => void {
    checkText("the event's name", name);
    return this.listen(listener, more, (event) => {
      if (event.type !== "user" || event.name !== name) return;
      notify(this.logger, `a listener for ${name}`, () => listener(payloadOf(event.payload)));
    });
  }

  /**
   * Answers each query with this name by what `handler` returns, which may have 1,024 bytes. If it returns `undefined`,
   * throws or takes too long, this member sends no reply. Returns a function that removes the handler.
   * @throws TypeError if the name has a handler already, because a member can reply only once.
   * @example
   * agent.onQuery("load", () => String(os.loadavg()[0]));
   */
  onQuery(name: string, handler: QueryHandler, ...more: never[]): () => void {
    checkText("the query's name", name);
    this.checkListener(handler, more);
    if (this.handlers.has(name)) throw new TypeError(`the query ${name} has a handler already`);
    this.handlers.set(name, handler);
    return () => void (this.handlers.get(name) === handler && this.handlers.delete(name));
  }

  /**
   * Finishes the replies that handlers are working on, tells the cluster that this member leaves, and releases the
   * port.
   * @param options - After `timeoutMs`, by default 15 s, the agent stops anyway. The others may then report it as
   *   failed.
   * @example
   * process.on("SIGTERM", () => agent.close());
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, LEAVE_MS);
    this.fatal.dismiss();
    await (this.closing ??= this.leave(timeoutMs));
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async leave(timeoutMs: number): Promise<void> {
    this.end(new QuorateError("closed", "the agent is closed"));
    // Both run side by side, because a member that has left can still send replies.
    if (timeoutMs > 0) await atMost(timeoutMs, Promise.allSettled([this.agent.leave(), ...this.answering]));
    this.agent.stop();
  }

  private end(error: QuorateError): void {
    this.ended ??= error;
    this.handlers.clear();
    for (const interrupt of this.interruptions) interrupt();
  }

  private check(options: CallOptions, known: Readonly<Record<string, true>> = CALL_OPTIONS): void {
    checkCall(options, known);
    if (this.ended !== undefined) throw this.ended;
  }

  private checkListener(listener: unknown, more: readonly never[]): void {
    checkFunction("the listener", listener);
    refuseOptions(more, UNSUBSCRIBE);
    if (this.ended !== undefined) throw this.ended;
  }

  private listen(listener: unknown, more: readonly never[], onEvent: (event: AgentEvent) => void): () => void {
    this.checkListener(listener, more);
    return this.agent.subscribe((event) => this.ended !== undefined || onEvent(event));
  }

  private answer(query: PendingQuery): void {
    const handler = this.handlers.get(query.name);
    if (handler === undefined) return;
    notify(this.logger, `the handler of the query ${query.name}`, async () => {
      const answered = (async () => {
        const answer = await handler(payloadOf(query.payload));
        // A reply that comes too late is no mistake, because the asker has chosen how long to wait.
        const isWanted = this.agent.isRunning && performance.now() < query.deadline;
        if (answer !== undefined && isWanted) await this.accepted(this.agent.respond(query, bytesOf(answer)));
      })();
      this.answering.add(answered);
      await answered.finally(() => this.answering.delete(answered));
    });
  }

  /** Waits for the agent to accept a request. A running agent refuses only what exceeds one of its limits. */
  private async accepted<T>(request: Promise<T>): Promise<T> {
    return request.catch((cause: unknown) => {
      if (this.agent.isRunning) throw new RangeError(messageOf(cause), { cause });
      throw new QuorateError("closed", "the agent is closed", "never", { cause });
    });
  }

  /** Waits for a call that has already reached the network, until its options or the agent's end cut it short. */
  private async wait<T>(call: Promise<T>, options: CallOptions): Promise<T> {
    let onEnd = (): void => {};
    const ended = new Promise<never>((_, reject) => {
      onEnd = () => reject(new QuorateError("closed", "the agent was closed during the call", "unknown"));
    });
    this.interruptions.add(onEnd);
    try {
      return await waitFor(Promise.race([call, ended]), options, "the query has not ended", "unknown");
    } finally {
      this.interruptions.delete(onEnd);
    }
  }
}

function filtersOf({ names, tags = {} }: SerfQueryOptions): readonly QueryFilter[] {
  if (names !== undefined) checkTexts("the names", names);
  checkTags(tags);
  // Serf's filters are regular expressions, which match anywhere in the value.
  const ofTags = Object.entries(tags).map(([tag, value]): QueryFilter => {
    return { type: "tag", tag, expression: `^${value.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)}$` };
  });
  return names === undefined ? ofTags : [{ type: "nodes", names: [...names] }, ...ofTags];
}

/** Returns a payload's bytes as a copy, because the agent keeps them for as long as it gossips them. */
function bytesOf(payload: string | Uint8Array): Uint8Array {
  if (typeof payload === "string") return utf8(payload);
  if (Object.prototype.toString.call(payload) === "[object Uint8Array]") return new Uint8Array(payload);
  throw new TypeError("a payload must be a string or a Uint8Array");
}

function payloadOf(bytes: Uint8Array): SerfPayload {
  return { bytes: new Uint8Array(bytes), text: decoder.decode(bytes) };
}

function checkFunction(what: string, value: unknown): void {
  if (typeof value !== "function") throw new TypeError(`${what} must be a function`);
}
