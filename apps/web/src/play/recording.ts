/**
 * Records a simulated run, so that the page can show any moment of it. Going back in time needs no new simulation. The
 * simulation is deterministic, so a link to a moment only has to describe the run's inputs. The recording grows as time
 * advances.
 */

import type { NodeId, Process, RequestId, Vocabulary } from "@quorate/kernel";
import {
  type Action,
  actionText,
  BUDGET,
  type Finding,
  type Intervention,
  Play,
  readToken,
  type Run,
  type Settings,
  type Spectator,
} from "@quorate/lab";

import { blocks, type Cuts, cutsAfter } from "./cuts.ts";
import { firstAfter, Track } from "./track.ts";
import type { Sentence, Recordable } from "./recordable.ts";

/** One message's trip through the network. */
export interface Flight {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly sentMs: number;
  /** When the message arrives, or `undefined` if it is lost. */
  readonly arrivesMs: number | undefined;
  readonly message: unknown;
  /**
   * The message's number among those from this sender to this receiver, counted from 0. A decision to drop the message
   * refers to it by this number. It is undefined if a cut link blocked the message, because the simulator does not
   * count those.
   */
  readonly nth: number | undefined;
}

/** Returns the decision that makes the simulator lose a message, or `undefined` if a cut link has blocked it. */
export function dropOf({ from, to, nth }: Flight): Intervention | undefined {
  return nth === undefined ? undefined : readToken(`message.${from}.${to}.${nth}.lost`);
}

export interface NodeState<V> {
  /** What the page shows of the node's state, or `undefined` while the node is down. */
  readonly view: V | undefined;
  readonly isPaused: boolean;
  readonly isStalled: boolean;
  /** The first log index that is not on disk yet, or `Infinity` if all of the log is. */
  readonly unsyncedFrom: number;
}

export interface ArmedTimer {
  readonly setMs: number;
  readonly dueMs: number;
}

export interface RunEvent extends Sentence {
  readonly atMs: number;
  readonly node: NodeId | undefined;
}

/** A client's request, with its response once that has arrived. */
export interface RecordedOperation {
  readonly atMs: number;
  readonly node: NodeId;
  readonly text: string;
  response: { readonly atMs: number; readonly text: string; readonly isServed: boolean } | undefined;
}

/** When nothing happens in the simulation, `nextAfter` skips ahead by at most this much time. */
const QUIET_MS = 2_000;
/**
 * How many simulation steps a run may take per node, which matters in large clusters. For scale, an idle gossip node
 * takes 3,500 steps in ten minutes.
 */
const STEPS_PER_NODE = 30_000;

const DOWN = { view: undefined, isPaused: false, isStalled: false, unsyncedFrom: Infinity };

export class Recording<V = unknown> implements Spectator {
  readonly nodes: readonly NodeId[];
  readonly settings: Settings;
  readonly flights: Flight[] = [];
  /** The `sentMs` of each entry in `flights`, as a separate array for binary search. */
  readonly sentTimes: number[] = [];
  longestFlightMs = 0;
  /** The times at which disks have completed writes. */
  readonly syncTimes: number[] = [];
  readonly states: ReadonlyMap<NodeId, Track<NodeState<V>>>;
  readonly timers: ReadonlyMap<NodeId, Track<ArmedTimer | undefined>>;
  readonly cuts: Track<Cuts> = new Track();
  readonly events: RunEvent[] = [];
  readonly operations: RecordedOperation[] = [];
  /** Duration of the recording in virtual time. There are no events after a violation. */
  untilMs = 0;
  finding: Finding | undefined;
  /** The extra observer that the protocol's display has attached to this run. */
  readonly observer: Spectator | undefined;

  private readonly display: Recordable<V>;
  private readonly play: Play;
  private simulation: { readonly now: number } = { now: 0 };
  private readonly requests: Map<RequestId, RecordedOperation> = new Map();
  /** How many messages have entered each link, by `from.to`. */
  private readonly counts: Map<string, number> = new Map();
  /** For each clogged node, the time until which its incoming and outgoing messages are held back. */
  private readonly clogs: Map<NodeId, number> = new Map();
  /**
   * The texts of the minor events that were listed since the last major event. A further event with one of these texts
   * counts as a retry, and is not listed again.
   */
  private readonly retries: Set<string> = new Set();
  /**
   * Each node's disk records that are not durable yet: the record's position on disk, and the first log index that it
   * changes.
   */
  private readonly unsynced: Map<NodeId, { readonly position: number; readonly index: number }[]> = new Map();

  constructor(display: Recordable<V>, run: Run) {
    this.display = display;
    this.settings = run.settings;
    this.nodes = display.subject.open(run.settings, run.bug).nodes;
    this.states = new Map(this.nodes.map((node) => [node, new Track()]));
    this.timers = new Map(this.nodes.map((node) => [node, new Track()]));
    this.observer = display.observer?.(({ text, isMajor }) => this.addEvent(undefined, text, isMajor));
    const spectator = this.observer === undefined ? this : both(this, this.observer);
    const budget = this.nodes.length * STEPS_PER_NODE;
    this.play = new Play(display.subject, run, { spectator, ...(budget > BUDGET && { budget }) });
    this.finding = this.play.advanceTo(0);
  }

  /** Simulates up to time `ms`, unless the recording already reaches that far. */
  extend(ms: number): void {
    if (Math.floor(ms) <= this.untilMs) return;
    this.untilMs = Math.floor(ms);
    this.finding = this.play.advanceTo(this.untilMs);
  }

  /** Replaces the run's scheduled actions for the time that has not been simulated yet (after `untilMs`). */
  revise(interventions: readonly Intervention[]): void {
    this.play.revise(interventions);
  }

  private get now(): number {
    return this.simulation.now;
  }

  private change(node: NodeId, change: Partial<NodeState<V>>): void {
    const track = this.states.get(node)!;
    track.set(this.now, { ...(track.last ?? DOWN), ...change });
  }

  private addEvent(node: NodeId | undefined, text: string, isMajor: boolean): void {
    this.events.push({ atMs: this.now, node, text, isMajor });
  }

  /** The next time at which a message is sent or arrives, or another event happens. */
  nextAfter(ms: number): number {
    while (this.untilMs < Math.min(this.recordedAfter(ms), ms + QUIET_MS)) {
      this.extend(this.untilMs + 1);
    }
    return Math.min(this.recordedAfter(ms), ms + QUIET_MS);
  }

  private recordedAfter(ms: number): number {
    const sent = this.sentTimes[firstAfter(this.sentTimes, ms)] ?? Infinity;
    const arriving = this.flights
      .slice(firstAfter(this.sentTimes, ms - this.longestFlightMs), firstAfter(this.sentTimes, ms))
      .flatMap(({ arrivesMs = 0 }) => (arrivesMs > ms ? [arrivesMs] : []));
    return Math.min(sent, ...arriving);
  }

  // The methods from here on are the `Spectator` hooks, which the simulator calls as events happen.

  opened(simulation: { readonly now: number }): void {
    this.simulation = simulation;
    for (const node of this.nodes) this.states.get(node)!.set(0, DOWN);
    this.cuts.set(0, []);
  }

  started(node: NodeId, process: Process<Vocabulary>): void {
    if (this.now > 0) this.addEvent(node, `${node} restarts, and reads its data back from disk`, true);
    this.change(node, { view: this.display.view(process, undefined) });
  }

  stopped(node: NodeId, _kept: number, lost: number): void {
    const records = lost === 1 ? "a record" : `${lost} records`;
    const loss = lost === 0 ? "" : `, and loses ${records} that had not reached its disk`;
    this.addEvent(node, `${node} crashes${loss}`, true);
    this.unsynced.delete(node);
    this.timers.get(node)!.set(this.now, undefined);
    this.change(node, { view: undefined, isPaused: false, unsyncedFrom: Infinity });
  }

  stepped(node: NodeId, process: Process<Vocabulary>): void {
    const { last } = this.states.get(node)!;
    const view = this.display.view(process, last?.view);
    if (view !== last?.view) this.change(node, { view });
  }

  persisted(node: NodeId, record: unknown, position: number): void {
    const index = this.display.writes?.(record);
    if (index === undefined) return;
    const unsynced = this.unsynced.get(node) ?? [];
    unsynced.push({ position, index });
    this.wrote(node, unsynced);
  }

  durable(node: NodeId, position: number): void {
    this.syncTimes.push(this.now);
    const unsynced = this.unsynced.get(node);
    if (unsynced === undefined) return;
    this.wrote(
      node,
      unsynced.filter((each) => each.position > position),
    );
  }

  private wrote(node: NodeId, unsynced: { readonly position: number; readonly index: number }[]): void {
    this.unsynced.set(node, unsynced);
    this.change(node, { unsyncedFrom: Math.min(...unsynced.map(({ index }) => index)) });
  }

  armed(node: NodeId, timer: unknown, atMs: number): void {
    if (timer !== this.display.timer?.name) return;
    const armed = atMs === Infinity ? undefined : { setMs: this.now, dueMs: atMs };
    this.timers.get(node)!.set(this.now, armed);
  }

  sent(from: NodeId, to: NodeId, message: unknown, _eager: boolean, delays: readonly number[]): void {
    if (from === to) return; // A node's message to itself never crosses the network.
    const sentMs = this.now;
    const [delay] = delays;
    const opensMs = Math.max(this.clogs.get(from) ?? 0, this.clogs.get(to) ?? 0);
    const arrivesMs = delay === undefined ? undefined : Math.max(sentMs + delay, opensMs);
    const kept = this.display.keep?.(message) ?? message;
    this.flights.push({ from, to, sentMs, arrivesMs, message: kept, nth: this.count(from, to) });
    this.sentTimes.push(sentMs);
    this.longestFlightMs = Math.max(this.longestFlightMs, (arrivesMs ?? sentMs) - sentMs);
  }

  private count(from: NodeId, to: NodeId): number | undefined {
    if (this.cuts.last!.some((cut) => blocks(cut, from, to))) return undefined;
    const link = `${from}.${to}`;
    const nth = this.counts.get(link) ?? 0;
    this.counts.set(link, nth + 1);
    return nth;
  }

  noted(node: NodeId, note: unknown): void {
    const sentence = this.display.sentence(node, note);
    if (sentence === undefined) return;
    const { text, isMajor } = sentence;
    // List a repeated minor event, such as a retry, only once.
    if (!isMajor && this.retries.has(text)) return;
    if (isMajor) this.retries.clear();
    else this.retries.add(text);
    this.addEvent(node, text, isMajor);
  }

  acted(action: Action): void {
    if (action.type === "clog") this.clogs.set(action.node, this.now + action.ms);
    if (action.type === "calm") this.clogs.clear();
    switch (action.type) {
      case "pause":
      case "resume":
        if (this.states.get(action.node)!.last!.view === undefined) return;
        this.change(action.node, { isPaused: action.type === "pause" });
        break;
      case "stall":
      case "release":
        this.change(action.node, { isStalled: action.type === "stall" });
        break;
      case "calm":
        for (const node of this.nodes) this.change(node, { isPaused: false, isStalled: false });
        break;
      case "ask":
      case "crash":
      case "start":
        return; // Other hooks report these actions, through their effects.
      default:
    }
    this.cuts.set(this.now, cutsAfter(this.cuts.last!, action));
    this.addFaultEvent(action);
  }

  private addFaultEvent(action: Action): void {
    const last = this.events.at(-1);
    if (action.type === "sever" || action.type === "mend") {
      const { from, to } = action;
      const verb = action.type === "sever" ? "cut" : "repaired";
      // When both directions of a link change at the same moment, merge the two events into one.
      if (last?.atMs === this.now && last.text === `The link from ${to} to ${from} is ${verb}`) {
        this.events.pop();
        return this.addEvent(undefined, `The link between ${to} and ${from} is ${verb}`, true);
      }
      return this.addEvent(undefined, `The link from ${from} to ${to} is ${verb}`, true);
    }
    this.addEvent("node" in action ? action.node : undefined, faultText(action), true);
  }

  asked(node: NodeId, id: RequestId, request: unknown): void {
    const { text } = this.display.request(request);
    const operation: RecordedOperation = { atMs: this.now, node, text, response: undefined };
    this.requests.set(id, operation);
    this.operations.push(operation);
    this.addEvent(node, `${node} receives a request: ${text}`, false);
  }

  answered(node: NodeId, id: RequestId, response: unknown): void {
    const operation = this.requests.get(id);
    if (operation === undefined) return;
    const { text, isServed } = this.display.response(response);
    operation.response = { atMs: this.now, text, isServed };
    this.addEvent(node, `${node} replies to the request (${operation.text}): ${text}`, false);
  }
}

/** Passes each event to two spectators. */
function both(...spectators: readonly [Spectator, Spectator]): Spectator {
  const get = (_: Spectator, hook: keyof Spectator) => {
    return (...args: unknown[]): void => {
      for (const each of spectators) if (each[hook]) Reflect.apply(each[hook], each, args);
    };
  };
  return new Proxy({}, { get });
}

const PARTITION_VERBS = { both: "reach", out: "send to", in: "receive from" };

function faultText(action: Action): string {
  switch (action.type) {
    case "pause":
      return `${action.node} is paused, so it handles no messages or timers`;
    case "resume":
      return `${action.node} resumes`;
    case "stall":
      return `${action.node}'s disk stalls, so it cannot save anything`;
    case "release":
      return `${action.node}'s disk works again`;
    case "partition":
      return `${new Intl.ListFormat("en-GB").format(action.side)} can no longer ${PARTITION_VERBS[action.way]} the other nodes`;
    case "upgrade":
      return `${action.node} will run different software after its next restart`;
    case "heal":
      return "All links are repaired";
    default:
      return actionText(action);
  }
}
