/**
 * A simulated client of the lock service, which uses the production session and cache. It executes one operation at a
 * time.
 */

import type { Context, NodeId, Process, RequestId } from "@quorate/kernel";
import type { Bug } from "@quorate/lab";
import type { Answer, Call, OpenOp, Session, SessionSettings, SessionState } from "@quorate/chubby-protocol";

import type { CellVocabulary, ClientNote, Operation } from "./vocabulary.ts";

type Ctx = Context<CellVocabulary>;
export interface ClientConfig {
  readonly servers: readonly NodeId[];
  readonly settings: SessionSettings;
  readonly Session: typeof Session;
  /**
   * Whether the client takes its lock as `Chubby.lock` does: one request opens a new handle and asks for the lock, and
   * closing the handle releases it. Whenever such a client gets no answer in time, it may give up. Otherwise the client
   * makes the paper's calls, one by one.
   */
  readonly isOneRequest: boolean;
}

interface Sent {
  readonly number: string;
  /** Index of the server to which the call was sent. */
  readonly server: number;
  readonly call: Call;
  /** The time at which the call was last sent. */
  readonly at: number;
}

interface Task {
  readonly id: RequestId;
  readonly operation: Operation;
  /**
   * For a read, the number that the client's cache assigned to it when it began. The cache needs that number back when
   * it stores the answer.
   */
  readonly read: number;
  readonly begunAt: number;
}

/** How long the client waits for an answer before it sends the call again, to the next server. */
const RETRY_MS = 300;
const TASK_MS = 3000;

export class ClientNode implements Process<CellVocabulary> {
  session: Session | undefined;
  /** The lock generation of `/lock`, while this client regards the lock as held. */
  lock: number | undefined;
  /** Time of the last step. */
  now = 0;
  private readonly config: ClientConfig;
  private readonly handles: Map<string, number> = new Map();
  private server = 0;
  private incarnation = 0;
  private numbers = 0;
  /** Counts how often this client has repeated an `open` call. */
  private retries = 0;
  private state: SessionState = "expired";
  private sessionCall: Sent | undefined;
  private taskCall: Sent | undefined;
  private task: Task | undefined;

  constructor(config: ClientConfig) {
    this.config = Object.freeze(config);
  }

  onStart(ctx: Ctx): void {
    this.now = ctx.now;
    this.incarnation = this.draw(ctx);
    this.keepAlive(ctx);
  }

  /** Draws a random id for this start of the client, so that its session names differ from all others. */
  protected draw(ctx: Ctx): number {
    return ctx.choose(1 << 30);
  }

  /** Whether the client can begin an operation: its session is valid and no other operation is running. */
  get isReady(): boolean {
    return this.state === "valid" && this.task === undefined;
  }

  onTimer(ctx: Ctx, timer: CellVocabulary["Timer"]): void {
    this.now = ctx.now;
    this.observe(ctx);
    this.useNextServer(timer === "session" ? this.sessionCall : this.taskCall);
    if (timer === "session") this.keepAlive(ctx);
    else this.repeat(ctx);
  }

  onRequest(ctx: Ctx, id: RequestId, operation: Operation): void {
    this.now = ctx.now;
    this.observe(ctx);
    if (!this.isReady) return ctx.replyEagerly(id, "refused");
    const { path } = operation;
    if (operation.type === "read" && this.session!.cached(ctx.now, path) !== undefined) {
      ctx.note({ type: "cached" });
      return ctx.replyEagerly(id, "done");
    }
    const read = operation.type === "read" ? this.session!.request(ctx.now, path) : 0;
    this.task = { id, operation, read, begunAt: ctx.now };
    this.continueTask(ctx);
  }

  onMessage(ctx: Ctx, _from: NodeId, message: CellVocabulary["Message"]): void {
    this.now = ctx.now;
    if (message.type !== "answer") return;
    const { number, answer } = message;
    if (number === this.sessionCall?.number) this.onSessionAnswer(ctx, this.sessionCall, answer);
    else if (number === this.taskCall?.number) this.onTaskAnswer(ctx, answer);
    this.observe(ctx);
  }

  // The session.

  private keepAlive(ctx: Ctx): void {
    const call = this.session?.keepAlive(ctx.now) ?? ({ type: "begin", session: this.newName() } as const);
    this.sessionCall = this.send(ctx, call);
    const { holdMs } = this.config.settings;
    ctx.setTimer("session", call.type === "begin" ? RETRY_MS : holdMs + RETRY_MS);
  }

  private onSessionAnswer(ctx: Ctx, sent: Sent, answer: Answer): void {
    const { at } = sent;
    this.sessionCall = undefined;
    switch (answer.type) {
      case "begun":
        this.session = new this.config.Session(answer, at, this.config.settings);
        break;
      case "renewed":
        if (answer.notices.length > 0) ctx.note({ type: "stale" });
        this.session?.renewed(ctx.now, at, answer);
        break;
      case "failover":
        ctx.note({ type: "failover" });
        this.session?.follow(answer.epoch);
        break;
      case "refused":
        this.session?.expire();
        break;
      default:
        this.useNextServer(sent);
        return ctx.setTimer("session", RETRY_MS / 3);
    }
    this.observe(ctx);
    this.keepAlive(ctx);
  }

  /** Detects a change of the session's state and reports it as a note. On expiry, it drops the lock and the handles. */
  private observe(ctx: Ctx): void {
    const state = this.session?.state(ctx.now) ?? "expired";
    // The answer that begins a session may arrive so late that the session has already expired. Drop it in that case
    // too.
    if (state === "expired") this.session = undefined;
    if (state === this.state) return;
    const wasJeopardy = this.state === "jeopardy";
    this.state = state;
    if (state === "valid") return wasJeopardy ? ctx.note({ type: "safe" }) : undefined;
    ctx.note({ type: state });
    if (state !== "expired") return;
    this.lock = undefined;
    this.handles.clear();
    this.finish(ctx, "refused");
  }

  private newName(): string {
    return `${this.incarnation}-${++this.numbers}`;
  }

  // Operations.

  /**
   * Sends the current operation's next call. A file must be opened before it can be changed, so that may take two
   * calls.
   */
  private continueTask(ctx: Ctx): void {
    const { session, task } = this;
    if (session === undefined || task === undefined) return;
    const { type, path } = task.operation;
    const { name } = session;
    const number = this.handles.get(path);
    const on = { session: name, handle: number ?? 0, sequence: ++this.numbers };
    const call = ((): Call => {
      if (type === "read") return { type: "get", path, session: name, principals: [] };
      if (this.config.isOneRequest && type === "lock" && number === undefined) {
        return { ...this.open(name, path), mode: "exclusive" };
      }
      if (this.config.isOneRequest && type === "unlock" && number !== undefined)
        return this.withdraw(name, path, number);
      if (number === undefined) return this.open(name, path);
      switch (type) {
        case "write":
          return { type: "set", ...on, contents: new Uint8Array(1), generation: undefined };
        case "remove":
          return { type: "delete", ...on };
        case "close":
          return { type: "close", session: name, handle: number };
        case "lock":
          return { type: "acquire", ...on, mode: "exclusive", isPatient: false };
        case "unlock":
          // Stop relying on the lock now, because another client may get it as soon as the release is sent.
          this.lock = undefined;
          return { type: "release", ...on };
      }
    })();
    this.sendTask(ctx, call);
  }

  private sendTask(ctx: Ctx, call: Call): void {
    this.taskCall = this.send(ctx, call);
    ctx.setTimer("call", RETRY_MS);
  }

  /**
   * Gives up a lock or a request for it (locks-K7). Returns an `open` that cannot succeed, but whose retry number makes
   * the cell refuse the earlier ones. Its answer is followed by `close`. A real client needs this `open` only after a
   * lost answer, but the simulated network may duplicate any request.
   */
  private withdraw(session: string, path: string, handle: number): Call {
    this.lock = undefined;
    this.handles.delete(path);
    return { ...this.open(session, "/"), handle, create: "must", retries: ++this.retries };
  }

  private open(session: string, path: string): OpenOp {
    const isEphemeral = path.startsWith("/ephemeral");
    const about = { rights: ["write"], interests: [], lockDelayMs: 0, create: "may" } as const;
    const file = { isDirectory: false, isEphemeral, contents: new Uint8Array(0), acl: undefined };
    return {
      type: "open",
      session,
      handle: ++this.numbers,
      path,
      ...about,
      ...file,
      principals: [],
      retries: this.retries,
    };
  }

  private repeat(ctx: Ctx): void {
    const { taskCall, task } = this;
    if (taskCall === undefined || task === undefined) return;
    if (ctx.now - task.begunAt > TASK_MS && task.operation.type === "read") {
      return this.finish(ctx, "refused");
    }
    const { call } = taskCall;
    const isAsking = call.type === "open" ? call.mode !== undefined : call.type === "acquire" && call.isPatient;
    if (isAsking && "handle" in call && ctx.choose(2) === 1) {
      return this.sendTask(ctx, this.withdraw(call.session, task.operation.path, call.handle));
    }
    this.sendTask(ctx, call.type === "open" ? { ...call, retries: ++this.retries } : call);
  }

  private onTaskAnswer(ctx: Ctx, answer: Answer): void {
    const { session, task, taskCall } = this;
    if (session === undefined || task === undefined || taskCall === undefined) return;
    const { path, type } = task.operation;
    const { call } = taskCall;
    const on = { session: session.name, handle: "handle" in call ? call.handle : 0 };
    switch (answer.type) {
      case "opened":
        this.handles.set(path, on.handle);
        return this.continueTask(ctx);
      case "requested":
        this.handles.set(path, on.handle);
        if (answer.lock === "held") return this.onTaskAnswer(ctx, { type: "held", generation: answer.generation });
        return this.sendTask(ctx, { type: "acquire", ...on, sequence: 1, mode: "exclusive", isPatient: true });
      case "file":
        session.keep(ctx.now, task.read, answer);
        break;
      case "held":
        this.lock = answer.generation;
        ctx.note({ type: "held" });
        break;
      case "refused":
        if (call.type === "open" && call.path === "/") return this.sendTask(ctx, { type: "close", ...on });
        if (answer.code === "invalidHandle") this.handles.delete(path);
        return this.finish(ctx, "refused");
      case "waiting":
      case "notMaster":
      case "unavailable":
      case "unknown":
        // Do nothing here. The retry timer will send the call to the next server.
        return;
      default:
        if (type === "close" || type === "remove") this.handles.delete(path);
    }
    this.finish(ctx, "done");
  }

  private finish(ctx: Ctx, response: CellVocabulary["Response"]): void {
    if (this.task !== undefined) ctx.replyEagerly(this.task.id, response);
    this.task = undefined;
    this.taskCall = undefined;
    ctx.cancelTimer("call");
  }

  private send(ctx: Ctx, call: Call): Sent {
    const { servers } = this.config;
    const { server } = this;
    const number = this.newName();
    ctx.sendEagerly(servers[server % servers.length]!, { type: "call", number, call });
    return { number, server, call, at: ctx.now };
  }

  /**
   * Switches to the next server, because the server that received the call `sent` does not answer or is not the master.
   * Does nothing if the client has already moved on from that server.
   */
  private useNextServer(sent: Sent | undefined): void {
    if (sent?.server === this.server) this.server++;
  }
}

export const FORGETS_LOCKS: Bug = {
  name: "forgets-locks",
  sentence: "a client keeps its locks during a jeopardy, because the cell does (locks-K6)",
  breaks: ["locks-L3"],
  scenarios: ["swarm", "partitions"],
  settings: { drifting: 0 },
};

/** The client with the planted bug {@link FORGETS_LOCKS}: it drops its lock in a jeopardy, without releasing it. */
export class ForgetsLocks extends ClientNode {
  override onTimer(ctx: Ctx, timer: CellVocabulary["Timer"]): void {
    super.onTimer(ctx, timer);
    if (this.session?.state(ctx.now) === "jeopardy") this.lock = undefined;
  }
}

export function isClientNote(note: CellVocabulary["Note"]): note is ClientNote {
  return note.type !== "replica" && note.type !== "write";
}
