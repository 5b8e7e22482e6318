/**
 * Runs Chubby on one node. It drives the master from `@quorate/chubby-protocol`, and connects it to the consensus group
 * that replicates the cell and to the clients. Some calls, such as KeepAlives, wait a long time for their answers.
 */

import type { Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { getHeapStatistics } from "node:v8";

import { type Clock, drain, GroupCalls, type Outcome, Quota, systemClock } from "@quorate/service";
import type { Group } from "@quorate/host";
import { type HttpResponse, json } from "@quorate/http";
import {
  type Answer,
  type Call,
  type Cell,
  type CellResult,
  CellServer,
  type Effect,
  type Executed,
  SESSION_DEFAULTS,
  type SessionSettings,
  Step,
} from "@quorate/chubby-protocol";

import { type Caller, type CallHandler, CallPort, relayed } from "./call-port.ts";
import { CALL_NAMES, type CallName, readCall, readKeepAlives, responseTo } from "./calls.ts";
import { Identities, NAMELESS } from "./identities.ts";

export interface ChubbyServerOptions {
  readonly group: Group<CellResult>;
  readonly cell: Cell;
  readonly identities?: Identities;
  readonly settings?: SessionSettings;
  /** How long a command may take. Default 7 s. */
  readonly timeoutMs?: number;
  /** Maximum size of the cell in memory. Default {@link CELL_BYTES}. */
  readonly quotaBytes?: number;
  readonly onError: (error: unknown) => void;
  readonly clock?: Clock;
}

interface PendingCall {
  /** The ids of all unanswered calls on the connection that this call came from. */
  readonly open: Set<number> | undefined;
  /** The bytes reserved in the quota for this call. */
  readonly bytes: number;
  /**
   * Whether the call is normally answered at once. A graceful shutdown waits only for such calls. KeepAlives and
   * `acquire` do not count, because the master may delay their answers for a long time.
   */
  readonly isShort: boolean;
  readonly onAnswer: (answer: Answer) => void;
}

const TICK_MS = 200;
/**
 * Default limit for the size of the cell (the replicated file tree). It is a quarter of the heap and at most 1 GiB,
 * because other services share the heap.
 */
export const CELL_BYTES: number = Math.min(2 ** 30, Math.floor(getHeapStatistics().heap_size_limit / 4));
/** The calls that can make the cell grow, and are therefore refused once the quota is exceeded. */
const GROWING: ReadonlySet<Call["type"]> = new Set(["begin", "open", "set", "setAcl", "setSequencer"]);
/**
 * How far new sessions, and handles of existing files, may exceed the quota. A client needs both to delete a file, so
 * without this margin a full cell could never be emptied.
 */
const MARGIN_BYTES = 16 << 20;
/** Bytes of the quota to reserve for a pending `open`, which may add a handle and a file. */
const OPEN_BYTES = 2000;

export class ChubbyServer {
  readonly port: CallPort;
  readonly quota: Quota;
  private readonly cell: Cell;
  private readonly identities: Identities;
  private readonly clock: Clock;
  private readonly calls: GroupCalls<CellResult>;
  private readonly server: CellServer;
  private readonly closing: readonly (() => unknown)[];
  private readonly pending = new Map<number, PendingCall>();
  /** Calls without an answer, by their connection. */
  private readonly openCalls = new WeakMap<Socket, Set<number>>();
  private lastCall = 0;
  private effects: Effect[] = [];
  private isPerforming = false;
  private isDraining = false;

  constructor(options: ChubbyServerOptions) {
    const { group, cell, clock = systemClock, settings = SESSION_DEFAULTS, timeoutMs } = options;
    this.cell = cell;
    this.clock = clock;
    this.identities = options.identities ?? new Identities();
    this.quota = new Quota(cell, group, { quotaBytes: options.quotaBytes ?? CELL_BYTES });
    this.server = new CellServer(settings);
    const { onError } = options;
    this.calls = new GroupCalls(group, { onError, clock, ...(timeoutMs && { timeoutMs }) });
    const stopListening = group.listen((output) => {
      if (output.type === "role" || output.type === "fault")
        this.run((step) => this.server.onRole(step, group.isLeader));
      else if (this.isMaster) this.run((step) => this.server.onApplied(step));
    });
    const stopTicking = clock.every(TICK_MS, () => this.run((step) => this.server.onTick(step)));
    this.closing = [stopListening, stopTicking];
    this.run((step) => this.server.onRole(step, group.isLeader));
    const handlers = new Map(CALL_NAMES.map((name) => [name as string, this.handlerOf(name)]));
    handlers.set(
      "keepAlives",
      relayed((...call) => this.answerBatch(...call)),
    );
    this.port = new CallPort(handlers);
  }

  get isMaster(): boolean {
    return this.server.master !== undefined;
  }

  /** Stats for the status of the node. */
  stats(): Readonly<Record<string, number>> {
    const { files, sessions } = this.cell;
    const isMaster = Number(this.isMaster);
    return { files: files.size, bytes: files.bytes, sessions: sessions.size, isMaster };
  }

  /** Calls back when this node's replica of the cell can be read. The node need not be the master. */
  whenReadable(onReadable: (isReadable: boolean) => void): void {
    this.calls.read("local", ({ type }) => onReadable(type === "done"));
  }

  /** Takes a lock from its holders, for an administrator. */
  breakLock(path: string): Promise<Answer> {
    return new Promise((resolve) => this.ask({ type: "break", path }, undefined, resolve));
  }

  /** Prepares for a shutdown. New calls are sent to another node, and running calls get up to `graceMs` to finish. */
  async drain(graceMs: number): Promise<void> {
    this.isDraining = true;
    const isBusy = (): boolean => [...this.pending.values()].some(({ isShort }) => isShort);
    await drain(() => this.calls.size > 0 || isBusy(), graceMs);
    this.run((step) => this.server.onRole(step, false));
    // Wait one turn of the event loop, so that the last answers are written.
    await nextTurn();
  }

  close(): void {
    for (const close of this.closing) close();
    this.calls.close();
    this.port.close();
  }

  private handlerOf(name: CallName): CallHandler {
    return (body, caller, reply) => {
      // A KeepAlive needs no name, because only an admitted client has a session, and a proxy sends it without one.
      if (name !== "keepAlive" && !this.identities.admits(caller)) return reply(refusal("permission", NAMELESS));
      const call = readCall(name, body, this.identities.of(caller));
      if (typeof call === "string") return reply(refusal("badRequest", call));
      // Keep serving KeepAlives during a shutdown. A running write may be waiting for clients to invalidate their
      // caches, and they acknowledge that in their KeepAlives.
      if (this.isDraining && call.type !== "keepAlive") return reply(responseTo({ type: "notMaster" }));
      if (GROWING.has(call.type) && this.quota.isExceededBy(this.marginOf(call)))
        return reply(refusal("quota", "the cell is full"));
      this.ask(call, caller, (answer) => reply(() => responseTo(answer)));
    };
  }

  private marginOf(call: Call): number {
    const addsNoFile = call.type === "open" && this.cell.files.get(call.path) !== undefined;
    return addsNoFile || call.type === "begin" ? MARGIN_BYTES : 0;
  }

  /** Handles a batch of KeepAlives from a proxy. As soon as one of them has its answer, the others are answered too. */
  private async answerBatch(body: unknown, caller: Caller): Promise<HttpResponse> {
    const calls = readKeepAlives(body);
    if (typeof calls === "string") return refusal("badRequest", calls);
    const ids = calls.map(() => ++this.lastCall);
    const pending = calls.map((call, i) => {
      return new Promise<Answer>((resolve) => this.ask(call, caller, resolve, ids[i]));
    });
    if (pending.length > 0) await Promise.race(pending);
    this.run((step) => this.server.answerNow(step, ids));
    const answers = await Promise.all(pending);
    // If this node is no longer the master, refuse the batch as a whole, so that the proxy retries it at the next
    // master. The proxy would just pass individual refusals on to its clients.
    if (!this.isMaster) return responseTo({ type: "notMaster" });
    return json(200, { type: "renewals", answers: answers.map(responseTo) });
  }

  /**
   * Passes a call to the master, which answers through `onAnswer`.
   * @param caller - The client, whose connection may close before there is an answer.
   */
  private ask(
    call: Call,
    caller: Caller | undefined,
    onAnswer: (answer: Answer) => void,
    id: number = ++this.lastCall,
  ): void {
    const open = caller && this.openCallsOf(caller.socket);
    open?.add(id);
    const bytes = growthBy(call);
    this.quota.reserve(bytes);
    const isShort = call.type !== "keepAlive" && call.type !== "acquire";
    this.pending.set(id, { open, bytes, isShort, onAnswer });
    this.run((step) => this.server.onCall(step, id, call));
  }

  private openCallsOf(socket: Socket): Set<number> {
    const known = this.openCalls.get(socket);
    if (known !== undefined) return known;
    const calls = new Set<number>();
    this.openCalls.set(socket, calls);
    socket.once("close", () => {
      for (const id of calls) {
        // The client has gone, so forget its call. But keep a call that has reserved bytes of the quota, because the
        // write still happens and those bytes are only freed when the master answers.
        if (this.pending.get(id)?.bytes === 0) this.pending.delete(id);
        this.server.onGone(id);
      }
    });
    return calls;
  }

  /** Runs one step of the master, and executes its effects. */
  private run(act: (step: Step) => void): void {
    const step = new Step(this.clock.now(), this.cell);
    act(step);
    // Push the effects one by one, because spreading very many as arguments would overflow the stack.
    for (const effect of step.effects) this.effects.push(effect);
    // This call may be nested, because performing an effect can start another step. In that case the outer call's loop
    // is still running, and will perform the new effects too.
    if (this.isPerforming) return;
    this.isPerforming = true;
    try {
      while (this.effects.length > 0) {
        for (const effect of this.effects.splice(0)) this.perform(effect);
      }
    } finally {
      this.isPerforming = false;
    }
  }

  private perform(effect: Effect): void {
    switch (effect.type) {
      case "answer": {
        const call = this.pending.get(effect.call);
        if (call === undefined) return;
        this.pending.delete(effect.call);
        this.quota.release(call.bytes);
        call.open?.delete(effect.call);
        return call.onAnswer(effect.answer);
      }
      case "confirm":
        return this.calls.read("linearizable", ({ type }) => {
          this.run((step) => this.server.onConfirmed(step, effect.id, type === "done"));
        });
      case "execute":
        return this.calls.execute(effect.command, (outcome) => {
          this.run((step) => this.server.onExecuted(step, effect.id, executed(outcome)));
        });
    }
  }
}

/** Estimates how many bytes a call adds to the cell, assuming that it overwrites nothing. */
function growthBy(call: Call): number {
  if (call.type === "open") return OPEN_BYTES + 2 * call.path.length + call.contents.length;
  return call.type === "set" ? call.contents.length : 0;
}

function executed(outcome: Outcome<CellResult>): Executed {
  switch (outcome.type) {
    case "done":
    case "refused":
      return outcome;
    case "timeout":
    case "unknown":
      return { type: "unknown" };
  }
}

function refusal(code: "badRequest" | "permission" | "quota", reason: string): HttpResponse {
  return responseTo({ type: "refused", code, reason });
}
