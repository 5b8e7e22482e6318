/**
 * The model checker's model of sessions, locks and caches. It runs the production classes of the master, the cell and
 * the clients on top of an ideal log. The models of Multi-Paxos check the real log.
 */

import { type Context, copy, type NodeId, type Process } from "@quorate/kernel";
import { type Action, type Ask, type History, type Model, Path } from "@quorate/lab/checker";
import { type Cell, type CellServer, type Effect, type SessionSettings, Step } from "@quorate/chubby-protocol";

import { type CellClasses, PRODUCTION } from "../locks/bugs.ts";
import { ClientNode, isClientNote } from "../locks/client-node.ts";
import { ClosedHandles } from "../locks/closed-handles.ts";
import type { CellVocabulary, ClientNote, Operation } from "../locks/vocabulary.ts";
import { Checker } from "../locks/checker.ts";

/** For each client, the operations that it performs, in order. */
export type Operations = readonly (readonly Operation[])[];

export interface LockParameters {
  /** The operations that the clients perform before the search begins. */
  readonly before: Operations;
  readonly operations: Operations;
  /** Maximum number of clock ticks. A lease expires after two. */
  readonly ticks: number;
  /** Maximum number of times that another server becomes the master. */
  readonly elections: number;
  /** How often each client may send a new KeepAlive because the last one got no answer or went to the wrong server. */
  readonly renewals: number;
  /** How often each client may repeat a call other than KeepAlive. */
  readonly retries: number;
  /** Maximum number of messages in flight; 0: no limit. */
  readonly inFlight: number;
  /** 1: one request opens a file and asks for its lock. A client may then give up instead of repeating it. */
  readonly oneRequest: number;
  /** The coverage points (marks) that some run must reach. */
  readonly marks: readonly ClientNote["type"][];
}

type Ctx = Context<CellVocabulary>;

/** A request that a server has made to the log, and that the log has not served yet. */
type Pending = { readonly server: number } & Exclude<Effect, { readonly type: "answer" }>;

interface Member {
  readonly cell: Cell;
  readonly server: CellServer;
  isLeader: boolean;
  /** Committed commands that this replica has not executed yet. */
  late: Uint8Array[];
}

const SERVERS = "s";
const TICK_MS = 1000;
/**
 * Session settings with which a lease lasts almost two ticks. The servers' clocks run faster than the clients', by as
 * much as leases allow for.
 */
const SESSIONS: SessionSettings = Object.freeze({
  leaseMs: 2100,
  holdMs: 1000,
  clockDriftPermille: 100,
  graceMs: 1000,
});

/** All servers in one process, with an ideal log that executes each server's commands in order. */
class IdealServers implements Process<CellVocabulary> {
  private readonly members: Member[];
  private pending: Pending[] = [];
  private elections: number;
  /** Index of the server that was elected last. */
  private last = 0;
  private readonly calls: Map<number, { readonly client: NodeId; readonly number: string }> = new Map();
  private lastCall = 0;

  constructor(classes: CellClasses, elections: number) {
    this.elections = elections;
    this.members = Array.from({ length: elections > 0 ? 2 : 1 }, () => {
      const server = new classes.CellServer(SESSIONS);
      return { cell: new classes.Cell(), server, isLeader: false, late: [] };
    });
  }

  /** The cell state of the most advanced replica. */
  get cell(): Cell {
    return this.members.reduce((a, b) => (b.late.length < a.late.length ? b : a)).cell;
  }

  onStart(ctx: Ctx): void {
    this.setRole(ctx, this.members[0]!, true);
    ctx.setTimer("tick", 0);
  }

  onMessage(ctx: Ctx, from: NodeId, message: CellVocabulary["Message"]): void {
    if (message.type !== "call") return;
    const { leaders } = this;
    const member = leaders[ctx.choose(leaders.length)]!;
    const id = ++this.lastCall;
    this.calls.set(id, { client: from, number: message.number });
    this.run(ctx, member, (step) => member.server.onCall(step, id, message.call));
  }

  /** Performs one of the events that are possible now. The model checker tries each of them. */
  onTimer(ctx: Ctx): void {
    ctx.setTimer("tick", 0);
    const events = this.members.flatMap((member) => this.eventsOf(ctx, member));
    events[ctx.choose(events.length)]!();
  }

  private get newest(): Member {
    return this.members[this.last]!;
  }

  private get leaders(): readonly Member[] {
    return this.members.filter(({ isLeader }) => isLeader);
  }

  private eventsOf(ctx: Ctx, member: Member): readonly (() => void)[] {
    const events: (() => void)[] = [];
    const isFormer = member.isLeader && member !== this.newest;
    // Do not offer a clock tick to a deposed leader that has already stopped acting as master. On a tick, it would only
    // try to become the master again.
    if (!isFormer || member.server.master !== undefined) {
      events.push(() => this.run(ctx, member, (step) => member.server.onTick(step)));
    }
    const request = this.pending.find(({ server }) => this.members[server] === member);
    if (request !== undefined) events.unshift(() => this.serve(ctx, request));
    else if (member.late.length > 0) events.push(() => this.catchUp(ctx, member));
    // A former leader may learn of its successor at any time.
    if (isFormer) events.push(() => this.setRole(ctx, member, false));
    if (!member.isLeader && this.elections > 0) {
      events.push(() => {
        this.elections--;
        this.setRole(ctx, member, true);
      });
    }
    return events;
  }

  private setRole(ctx: Ctx, member: Member, isLeader: boolean): void {
    member.isLeader = isLeader;
    if (isLeader) this.last = this.members.indexOf(member);
    this.run(ctx, member, (step) => member.server.onRole(step, isLeader));
  }

  private serve(ctx: Ctx, request: Pending): void {
    this.pending = this.pending.filter((each) => each !== request);
    const member = this.members[request.server]!;
    this.catchUp(ctx, member);
    if (request.type === "confirm") {
      return this.run(ctx, member, (step) => member.server.onConfirmed(step, request.id, true));
    }
    const result = member.cell.apply(request.command);
    for (const other of this.members) if (other !== member) other.late.push(request.command);
    this.run(ctx, member, (step) => {
      member.server.onExecuted(step, request.id, { type: "done", result });
      member.server.onApplied(step);
    });
  }

  private catchUp(ctx: Ctx, member: Member): void {
    for (const command of member.late.splice(0)) member.cell.apply(command);
    this.run(ctx, member, (step) => member.server.onApplied(step));
  }

  private run(ctx: Ctx, member: Member, act: (step: Step) => void): void {
    const now = Math.floor((ctx.now * (1000 + SESSIONS.clockDriftPermille)) / 1000);
    const step = new Step(now, member.cell);
    act(step);
    for (const effect of step.effects) {
      if (effect.type !== "answer") {
        this.pending.push({ ...effect, server: this.members.indexOf(member) });
        continue;
      }
      const { client, number } = this.calls.get(effect.call)!;
      this.calls.delete(effect.call);
      ctx.sendEagerly(client, { type: "answer", number, answer: effect.answer });
    }
  }
}

/** A client whose session names are the same in every run, instead of random. */
class NamedClient extends ClientNode {
  protected override draw(ctx: Ctx): number {
    return Number(ctx.self.slice(1));
  }
}

type LockNode = IdealServers | ClientNode;

interface Seen {
  readonly checker: Checker;
  readonly handles: ClosedHandles;
  readonly broken: string | undefined;
}

const HISTORY: History<CellVocabulary, LockNode, Seen> = {
  initial: { checker: new Checker(true), handles: new ClosedHandles(), broken: undefined },
  after(before, node, event) {
    if (event.type !== "step") return before;
    const { process } = event;
    const checker = copy(before.checker);
    const isClient = process instanceof ClientNode;
    const handles = isClient ? before.handles : copy(before.handles);
    if (!isClient) checker.observe(process.cell);
    const broken = isClient ? checker.check(node, process) : handles.observe(process.cell);
    return { checker, handles, broken: broken && `${broken.invariant}: ${broken.text}` };
  },
  broken: ({ broken }) => broken,
};

export type LockModel = Model<CellVocabulary, LockNode, Seen>;

/**
 * Builds the model of the lock service.
 * @param planted - Classes with a planted bug, which replace the production ones.
 */
export function lockModel(
  { before, operations, ticks, elections, renewals, retries, inFlight, oneRequest, marks }: LockParameters,
  planted: Partial<CellClasses> = {},
): LockModel {
  const classes = { ...PRODUCTION, ...planted };
  const config = { servers: [SERVERS], settings: SESSIONS, Session: classes.Session, isOneRequest: oneRequest === 1 };
  const clients = operations.map((_, i) => `c${i + 1}`);
  const asksFor = (all: Operations): Ask<CellVocabulary, LockNode>[] => {
    const when = (node: LockNode) => node instanceof ClientNode && node.isReady;
    return all.flatMap((requests, i) => requests.map((request) => ({ node: clients[i]!, request, when })));
  };
  return {
    nodes: [SERVERS, ...clients],
    create: (node) => (node === SERVERS ? new IdealServers(classes, elections) : new NamedClient(config)),
    network: "bag",
    disk: "instant",
    tickMs: TICK_MS,
    asks: [...asksFor(before), ...asksFor(operations)],
    budgets: { ticks, timeoutsOf: { session: renewals, call: retries }, ...(inFlight === 0 ? {} : { inFlight }) },
    history: HISTORY,
    marks,
    markOf: (note) => (isClientNote(note) ? note.type : undefined),
  };
}

/**
 * Returns the steps to perform before the search begins. In them a server becomes the master, and each client gets a
 * session and performs its `before` operations.
 */
export function preparedBy(model: LockModel, { before }: LockParameters): readonly Action<CellVocabulary>[] {
  const path = new Path(model);
  path.startAll();
  const isReady = (node: NodeId): boolean => {
    const process = path.process(node);
    return process instanceof IdealServers || process?.isReady === true;
  };
  const finish = (): void => {
    while (!model.nodes.every(isReady)) {
      path.settle();
      path.timeout(SERVERS, "tick");
    }
    path.settle();
  };
  finish();
  for (const [i, requests] of before.entries()) {
    for (const [ask, request] of requests.entries()) {
      path.perform({ type: "ask", node: `c${i + 1}`, ask, request });
      finish();
    }
  }
  return path.actions;
}
