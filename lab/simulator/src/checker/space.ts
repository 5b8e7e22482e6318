/**
 * Represents a model's states as lists of integers. This file builds the initial states, computes fingerprints, and
 * decodes states for the invariants. The steps between states are in {@link ./steps.ts}.
 */

import { checkWholeNumber, type NodeId, type Process, type Vocabulary } from "@quorate/kernel";

import type { Action } from "./action.ts";
import { Observations } from "./observations.ts";
import { highLane, IN_FLIGHT, lowLane } from "./lanes.ts";
import { type Layout, layoutOf } from "./layout.ts";
import { KIND, Locals, MAX_TICKS } from "./locals.ts";
import type { Model, NodeView, View } from "./model.ts";
import { brokenByDisks } from "./observation.ts";
import type { Path } from "./path.ts";

/**
 * One state of the cluster, stored as `length` integers in `data` from index `at`. `low` and `high` are the halves of
 * its fingerprint.
 */
export interface PackedState {
  data: Int32Array;
  at: number;
  length: number;
  low: number;
  high: number;
}

/** An initial state, and the actions that lead to it. */
export interface InitialState<V extends Vocabulary> {
  readonly numbers: readonly number[];
  readonly actions: readonly Action<V>[];
}

interface Draft<V extends Vocabulary> {
  readonly states: readonly number[];
  readonly history: number;
  readonly packets: readonly number[];
  readonly actions: readonly Action<V>[];
}

export class Space<V extends Vocabulary, P extends Process<V>, H> {
  readonly layout: Layout;
  readonly locals: Locals<V, P, H>;
  readonly histories: Observations<V, P, H>;
  private readonly model: Model<V, P, H>;
  readonly mergesMessages: boolean;
  /** Whether the order of messages matters. If it does, fingerprints are always computed from the whole state. */
  readonly ordered: boolean;
  private readonly checksStates: boolean;

  constructor(model: Model<V, P, H>) {
    checkWholeNumber("budgets.ticks", model.budgets?.ticks, 0, MAX_TICKS);
    this.model = model;
    this.layout = layoutOf(model);
    this.locals = new Locals(model);
    this.histories = new Observations(model, this.locals.seenEvents);
    this.mergesMessages = model.network === "persistent" || model.network === "merging";
    this.ordered = model.network === "ordered";
    const { invariants = [] } = model;
    this.checksStates = model.always !== undefined || invariants.some((each) => each.checkDisks !== undefined);
  }

  /** Returns the model's initial states. There are several if nodes make random choices when they start. */
  initialStates(): readonly InitialState<V>[] {
    const blanks = this.model.nodes.map((_, node) => this.locals.blank(node));
    let states: readonly Draft<V>[] = [{ states: blanks, history: 0, packets: [], actions: [] }];
    for (const [node, id] of this.model.nodes.entries()) {
      states = states.flatMap(({ states, history, packets, actions }) =>
        this.locals.outcomesOf(blanks[node]!, KIND.start, 0, 0).map((outcome) => {
          if (outcome.failure !== undefined) throw new TypeError(`${id} does not start: ${outcome.failure}`);
          const { choices, seen, sent, next } = outcome;
          const chosen = choices.length === 0 ? {} : { choices };
          return {
            states: states.with(node, next),
            history: this.histories.after(history, seen),
            packets: [...packets, ...sent],
            actions: [...actions, { type: "start", node: id, ...chosen } as const],
          };
        }),
      );
    }
    return states.map(({ states, history, packets, actions }) => {
      const plain = actions.every(({ choices }) => choices === undefined);
      const header = [history, ...this.layout.initial.slice(1)];
      return { numbers: this.numbers(states, header, packets), actions: plain ? [] : actions };
    });
  }

  /**
   * Returns the state that `path` ends in. The requests and clock ticks in `path` count against their budgets, and all
   * other budgets start afresh.
   */
  along(path: Path<V, P, H>): readonly number[] {
    const { layout, locals } = this;
    const states = path.nodes.map((state, node) => locals.intern(node, state));
    const header = [this.histories.intern(path.observation), ...layout.initial.slice(1)];
    if (layout.ticks >= 0) header[layout.ticks - layout.nodes] = path.ticks;
    for (const [node, place] of layout.asked.entries()) {
      if (place >= 0) header[place - layout.nodes] = path.asked[node]!;
    }
    const packets = path.messages.map((envelope) => locals.packet(envelope));
    return this.numbers(states, header, packets);
  }

  private numbers(states: readonly number[], header: readonly number[], packets: readonly number[]): readonly number[] {
    const order = this.ordered
      ? packets.toSorted((a, b) => this.linkOf(a) - this.linkOf(b))
      : packets.toSorted((a, b) => a - b);
    const all = this.mergesMessages ? [...new Set(order)] : order;
    return [...states, ...header, ...all];
  }

  /** Builds a state from its integers, and computes its fingerprint. */
  body(numbers: readonly number[]): PackedState {
    const data = Int32Array.from(numbers);
    const body = { data, at: 0, length: data.length, low: 0, high: 0 };
    this.fingerprint(body);
    return body;
  }

  /** Computes the fingerprint of a whole state. */
  fingerprint(body: PackedState): void {
    const { data, at, length } = body;
    const header = this.layout.length;
    let [low, high] = [0, 0];
    for (let place = 0; place < length; place++) {
      const value = data[at + place]!;
      const home = place < header ? place : this.ordered ? place + this.shift(body, place) : IN_FLIGHT;
      low = (low + lowLane(home, value)) | 0;
      high = (high + highLane(home, value)) | 0;
    }
    body.low = low;
    body.high = high;
  }

  /**
   * On an ordered link, a message's hash must depend only on its position in that link's queue. This returns the offset
   * to add to the message's index in the state, so that the messages of other links do not affect the hash.
   */
  private shift({ data, at }: PackedState, place: number): number {
    const header = this.layout.length;
    const link = this.linkOf(data[at + place]!);
    let first = place;
    while (first > header && this.linkOf(data[at + first - 1]!) === link) first--;
    return IN_FLIGHT - first;
  }

  /** Returns the id of the link (the pair of sender and receiver) on which a message travels. */
  linkOf(packet: number): number {
    const { from, to } = this.locals.packets.at(packet);
    return from * this.layout.nodes + to;
  }

  /** A state as invariants see it. */
  view(body: PackedState): View<V, P, H> {
    const { data, at, length } = body;
    return {
      nodes: this.model.nodes.map((id, i) => this.nodeView(id, data[at + i]!)),
      history: this.histories.at(data[at + this.layout.history]!).history,
      messages: () =>
        Array.from(data.subarray(at + this.layout.length, at + length), (packet) => {
          return this.locals.packets.at(packet).envelope;
        }),
    };
  }

  /** Returns the name of the invariant that a state violates. */
  broken(body: PackedState): string | undefined {
    const observation = body.data[body.at + this.layout.history]!;
    const broken = this.histories.broken(observation);
    if (broken !== undefined || !this.checksStates) return broken;
    const view = this.view(body);
    return brokenByDisks(this.histories.at(observation), view.nodes) ?? this.model.always?.(view);
  }

  private nodeView(id: NodeId, state: number): NodeView<P> {
    const { process, image: recovered } = this.locals.states.at(state);
    return { id, process, recovered };
  }
}
