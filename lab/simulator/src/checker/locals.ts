/**
 * A cache of the distinct states of single nodes, and of what each event does in each state. The protocol's code
 * therefore runs only once for each pair of a node state and an event. This makes the search fast, because a node has
 * few states and a cluster has many.
 */

import { fingerprint, type NodeId, type Process, type Vocabulary } from "@quorate/kernel";

import { Interner } from "./interning.ts";
import type { Ask, HistoryEvent, Model } from "./model.ts";
import type { Envelope } from "./action.ts";
import { carried, checkedMessages, observes } from "./observation.ts";
import {
  blank,
  type Held,
  type NodeEvent,
  type NodeState,
  runStep,
  type StepResult,
  type StepSettings,
} from "./node.ts";

/** One possible outcome of a step. */
export interface Outcome {
  /** Id of the node's next state. */
  readonly next: number;
  /** Ids of the messages that the step sent. */
  readonly sent: readonly number[];
  /** Ids of the step's events that are reported to the model's history variable. */
  readonly seen: readonly number[];
  readonly marks: readonly string[];
  /** The values that `ctx.choose` returned in the step. */
  readonly choices: readonly number[];
  /** Whether the step had no effect. */
  readonly idle: boolean;
  readonly failure: string | undefined;
  readonly bound: string | undefined;
}

export interface Local<V extends Vocabulary, P> extends NodeState<V, P> {
  readonly node: number;
}

/** A message with the indexes of its sender and its receiver. `to` is -1 for an unknown node. */
export interface Packet<V extends Vocabulary> {
  readonly envelope: Envelope<V>;
  readonly from: number;
  readonly to: number;
}

export interface SeenEvent<V extends Vocabulary, P> {
  readonly node: NodeId;
  readonly event: HistoryEvent<V, P>;
}

/**
 * The kinds of events that a node can handle. `codeOf` combines an event's kind, its argument and the clock's tick
 * count into one cache key.
 */
export const KIND = { deliver: 0, timeout: 1, ask: 2, sync: 3, crash: 4, start: 5, hint: 6 } as const;
const KINDS = 8;
/** Maximum number of times that a model's clock can advance (tick) in one run. */
export const MAX_TICKS = 63;

function codeOf(kind: number, argument: number, tick: number): number {
  return (argument * KINDS + kind) * (MAX_TICKS + 1) + tick;
}

export class Locals<V extends Vocabulary, P extends Process<V>, H> {
  readonly states: Interner<Local<V, P>> = new Interner();
  readonly packets: Interner<Packet<V>> = new Interner();
  readonly seenEvents: Interner<SeenEvent<V, P>> = new Interner();
  readonly timers: Interner<V["Timer"]> = new Interner();
  /** The requests to each node, in order. */
  readonly asks: readonly (readonly Ask<V, P>[])[];
  /** Number of steps for which the protocol's code really ran, because they were not in the cache. */
  steps = 0;
  private readonly model: Model<V, P, H>;
  private readonly settings: StepSettings;
  private readonly indices: ReadonlyMap<NodeId, number>;
  /** The cache of outcomes, indexed by the id of the node's state and then by the event's code. */
  private readonly outcomes: Map<number, readonly Outcome[]>[] = [];
  /** Ids of the pending timers, indexed by the id of the node's state. */
  private readonly armed: (readonly number[])[] = [];

  constructor(model: Model<V, P, H>) {
    this.model = model;
    this.indices = new Map(model.nodes.map((id, i) => [id, i]));
    this.settings = settingsOf(model);
    const { nodes, asks = [] } = model;
    this.asks = nodes.map((id) => asks.filter(({ node }) => node === id));
  }

  /** Returns the id of the state of a node that has never been started. */
  blank(node: number): number {
    return this.intern(node, blank<V, P>(this.model.create(this.model.nodes[node]!)));
  }

  intern(node: number, state: NodeState<V, P>): number {
    const { process, image, pending } = state;
    const timers = state.timers.toSorted(byText);
    const held = this.model.network === "ordered" ? state.held : inAnyOrder(state.held);
    // Only `onDurable` tells a process about log positions. If the process has no such handler, store position 0, so
    // that states that differ only in the position count as one (K11, K17).
    const position = image.onDurable === undefined ? 0 : state.position;
    return this.states.intern({ node, process, image, timers, pending, held, position });
  }

  packet(envelope: Envelope<V>): number {
    const from = this.indices.get(envelope.from)!;
    return this.packets.intern({ envelope, from, to: this.indices.get(envelope.to) ?? -1 });
  }

  timersOf(state: number): readonly number[] {
    return (this.armed[state] ??= this.states.at(state).timers.map((timer) => this.timers.intern(timer)));
  }

  /** Returns all outcomes of an event. There is one for each combination of values that `ctx.choose` can return. */
  outcomesOf(state: number, kind: number, argument: number, tick: number): readonly Outcome[] {
    const known = (this.outcomes[state] ??= new Map());
    const code = codeOf(kind, argument, tick);
    let outcomes = known.get(code);
    if (outcomes === undefined) {
      const { node } = this.states.at(state);
      outcomes = this.explore(state, this.eventOf(node, kind, argument), tick);
      known.set(code, outcomes);
    }
    return outcomes;
  }

  eventOf(node: number, kind: number, argument: number): NodeEvent<V> {
    switch (kind) {
      case KIND.deliver: {
        const { from, message } = this.packets.at(argument).envelope;
        return { type: "deliver", from, message };
      }
      case KIND.timeout:
        return { type: "timeout", timer: this.timers.at(argument) };
      case KIND.ask:
        // Request ids are counted per node, so that symmetric nodes stay symmetric.
        return { type: "ask", id: argument + 1, request: this.asks[node]![argument]!.request };
      case KIND.sync:
        return { type: "sync", count: argument };
      case KIND.crash:
        return { type: "crash", kept: argument };
      case KIND.start:
        return { type: "start" };
      default:
        return { type: "hint", peer: this.model.nodes[argument]! };
    }
  }

  private explore(state: number, event: NodeEvent<V>, tick: number): readonly Outcome[] {
    const local = this.states.at(state);
    const node = this.model.nodes[local.node]!;
    const now = tick * (this.model.tickMs ?? 0);
    const restarted = event.type === "start" || event.type === "crash";
    return branches((script) => {
      this.steps++;
      return runStep<V, P>(this.settings, node, local, event, now, script);
    }).map((result) => this.outcomeOf(state, local.node, result, restarted));
  }

  private outcomeOf(before: number, node: number, result: StepResult<V, P>, restarted: boolean): Outcome {
    const { model } = this;
    const { state, taken: choices, failure } = result;
    const id = model.nodes[node]!;
    if (failure !== undefined) {
      return { ...NOTHING, next: before, choices, failure };
    }
    const next = this.intern(node, state);
    const envelopes = carried(model, result.sent);
    const packets = envelopes.map((envelope) => this.packet(envelope));
    const seen: number[] = [];
    if (model.history !== undefined) {
      for (const event of result.visible) if (event.type !== "note") seen.push(this.numberOf(id, event));
    }
    const { process, image: recovered } = state;
    if (process !== undefined && observes(model)) {
      const sent = checkedMessages(model, envelopes);
      seen.push(this.numberOf(id, { type: "step", process, recovered, restarted, sent }));
    }
    const marks = result.visible.flatMap((event) =>
      event.type === "note" ? (model.markOf?.(event.note, id) ?? []) : [],
    );
    const bound = state.process === undefined ? undefined : model.beyond?.(state.process, id);
    const silent = packets.length === 0 && marks.length === 0 && !seen.some((at) => this.affectsHistory(at));
    const idle = silent && next === before;
    return { next, sent: packets, seen, marks, choices, idle, failure, bound };
  }

  /**
   * Whether this event could change the history variable each time that it occurs. That holds for every event except
   * `step`, which only reports the node's state.
   */
  private affectsHistory(seen: number): boolean {
    return this.seenEvents.at(seen).event.type !== "step";
  }

  private numberOf(node: NodeId, event: HistoryEvent<V, P>): number {
    return this.seenEvents.intern({ node, event });
  }
}

/**
 * Sorts the messages that wait for the disk into a canonical order, for networks in which their order does not matter.
 */
function inAnyOrder<V extends Vocabulary>(held: readonly Held<V>[]): readonly Held<V>[] {
  if (held.length < 2) return held;
  const sends = held
    .filter(({ effect }) => effect.type === "send")
    .map((send) => ({ send, key: fingerprint(send) }))
    .toSorted((a, b) => a.key - b.key);
  const others = held.filter(({ effect }) => effect.type !== "send");
  return [...others, ...sends.map(({ send }) => send)];
}

function byText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

const NOTHING: Omit<Outcome, "next" | "choices"> = {
  sent: [],
  seen: [],
  marks: [],
  idle: false,
  failure: undefined,
  bound: undefined,
};

export function settingsOf<V extends Vocabulary, P extends Process<V>, H>(model: Model<V, P, H>): StepSettings {
  const { disk = "asynchronous" } = model;
  return {
    disk: typeof disk === "function" ? disk : () => disk,
    restartsAtOnce: (model.restarts ?? "atOnce") === "atOnce",
    mergesMessages: model.network === "merging" || model.network === "persistent",
  };
}

/** Runs a step once for each combination of values that its calls of `ctx.choose` can return. */
function branches<V extends Vocabulary, P>(
  run: (script: readonly number[]) => StepResult<V, P>,
): readonly StepResult<V, P>[] {
  const results: StepResult<V, P>[] = [];
  const scripts: (readonly number[])[] = [[]];
  for (let script = scripts.pop(); script !== undefined; script = scripts.pop()) {
    const result = run(script);
    results.push(result);
    for (let at = script.length; at < result.options.length; at++) {
      for (let choice = 1; choice < result.options[at]!; choice++) {
        scripts.push([...result.taken.slice(0, at), choice]);
      }
    }
  }
  return results;
}
