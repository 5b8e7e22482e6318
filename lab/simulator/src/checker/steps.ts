/**
 * Enumerates the steps that are possible from a state. Many steps lead to states that are already known, so no object
 * is allocated for a step. Instead, `expand` writes each step into this object's fields, and the next step overwrites
 * them.
 */

import { invariant, type Process, type Vocabulary } from "@quorate/kernel";

import type { Action } from "./action.ts";
import { highLane, IN_FLIGHT, lowLane } from "./lanes.ts";
import { KIND, type Outcome } from "./locals.ts";
import type { Model } from "./model.ts";
import type { PackedState, Space } from "./space.ts";

/** The kind of a step. */
type StepKind = "node" | "deliver" | "duplicate" | "drop" | "tick";

/** Called for every step. Returns true to stop. */
type Visit = () => boolean;

const SILENT: Outcome = {
  next: -1,
  sent: [],
  seen: [],
  marks: [],
  choices: [],
  idle: false,
  failure: undefined,
  bound: undefined,
};

export class Steps<V extends Vocabulary, P extends Process<V>, H> {
  // The outcome of the current step.
  outcome: Outcome = SILENT;
  low = 0;
  high = 0;
  /** Number of messages in flight after the step. */
  inFlight = 0;
  private from: PackedState = { data: new Int32Array(0), at: 0, length: 0, low: 0, high: 0 };
  private stepKind: StepKind = "node";
  private kind = 0;
  private argument = 0;
  private node = 0;
  private packet = -1;
  private removes = false;
  private history = 0;
  /** The indexes in the state's header that the current step changes. `values` has the new value for each. */
  private readonly changed: number[] = [0, 0];
  private readonly values: number[] = [0, 0];
  private changes = 0;
  /**
   * `moved` says whether any step is possible from the current state. `stopped` says whether the `visit` callback has
   * ended the search.
   */
  private moved = false;
  private stopped = false;
  private readonly space: Space<V, P, H>;
  private readonly model: Model<V, P, H>;
  private readonly keepsMessages: boolean;
  private readonly losesFreely: boolean;

  constructor(space: Space<V, P, H>, model: Model<V, P, H>) {
    this.space = space;
    this.model = model;
    this.keepsMessages = model.network === "persistent";
    this.losesFreely = model.budgets?.inFlight !== undefined;
  }

  /** Visits every step from a state. Returns whether any of them changes the state. */
  expand(body: PackedState, visit: Visit): boolean {
    this.leave(body);
    const { nodes, ticks, maxTicks } = this.space.layout;
    for (let node = 0; node < nodes && !this.stopped; node++) this.expandNode(node, visit);
    if (!this.stopped) this.expandMessages(visit);
    if (ticks >= 0 && this.value(ticks) < maxTicks) {
      this.begin("tick", -1, -1, 0);
      this.change(ticks, this.value(ticks) + 1);
      this.visitOutcomes(SILENT, visit);
    }
    return this.moved;
  }

  private leave(body: PackedState): void {
    this.from = body;
    this.moved = false;
    this.stopped = false;
  }

  private value(place: number): number {
    return this.from.data[this.from.at + place]!;
  }

  private expandNode(node: number, visit: Visit): void {
    const { layout } = this.space;
    const state = this.value(node);
    const local = this.space.locals.states.at(state);
    if (local.process === undefined) {
      if (this.model.restarts !== "never") this.step(node, KIND.start, 0, visit);
      return;
    }
    const timers = this.isWaiting ? [] : this.space.locals.timersOf(state);
    for (const timer of timers) {
      if (!this.begin("node", node, KIND.timeout, timer)) return;
      if (this.spendTimer(timer)) this.visitOutcomes(undefined, visit);
    }
    for (let count = 1; count <= local.pending.length; count++) {
      this.step(node, KIND.sync, count, visit);
    }
    if (layout.crashes >= 0 && this.value(layout.crashes) > 0) {
      for (let kept = 0; kept <= local.pending.length; kept++) {
        this.begin("node", node, KIND.crash, kept);
        this.spend(layout.crashes);
        this.visitOutcomes(undefined, visit);
      }
    }
    if (layout.hints >= 0 && this.value(layout.hints) > 0) {
      for (let peer = 0; peer < layout.nodes; peer++) {
        if (peer === node) continue;
        this.begin("node", node, KIND.hint, peer);
        this.spend(layout.hints);
        this.visitOutcomes(undefined, visit);
      }
    }
    this.expandAsks(node, visit);
  }

  /**
   * Whether timers must not fire yet. In a synchronous model, all messages to running nodes arrive before any timeout.
   */
  private get isWaiting(): boolean {
    if (this.model.synchronous !== true) return false;
    const { data, at, length } = this.from;
    for (let place = this.space.layout.length; place < length; place++) {
      if (this.isUp(this.space.locals.packets.at(data[at + place]!).to)) return true;
    }
    return false;
  }

  private isUp(node: number): boolean {
    return this.space.locals.states.at(this.value(node)).process !== undefined;
  }

  private expandAsks(node: number, visit: Visit): void {
    const place = this.space.layout.asked[node]!;
    if (place < 0) return;
    const made = this.value(place);
    const ask = this.space.locals.asks[node]![made];
    if (ask === undefined) return;
    const { process } = this.space.locals.states.at(this.value(node));
    if (process !== undefined && ask.when?.(process) === false) return;
    this.begin("node", node, KIND.ask, made);
    this.change(place, made + 1);
    this.visitOutcomes(undefined, visit);
  }

  private expandMessages(visit: Visit): void {
    const { data, at, length } = this.from;
    const { layout } = this.space;
    let before = -1;
    for (let place = layout.length; place < length && !this.stopped; place++) {
      const packet = data[at + place]!;
      const same = this.space.ordered
        ? before >= 0 && this.space.linkOf(before) === this.space.linkOf(packet)
        : before === packet;
      before = packet;
      if (!same) this.expandMessage(packet, visit);
    }
  }

  private expandMessage(packet: number, visit: Visit): void {
    const { layout } = this.space;
    const { from, to } = this.space.locals.packets.at(packet);
    const isUp = this.isUp(to);
    if (isUp) {
      this.begin("deliver", to, KIND.deliver, packet);
      this.packet = packet;
      this.removes = !this.keepsMessages;
      this.visitOutcomes(undefined, visit);
      if (layout.duplicates >= 0 && this.value(layout.duplicates) > 0) {
        this.begin("duplicate", to, KIND.deliver, packet);
        this.packet = packet;
        this.spend(layout.duplicates);
        this.visitOutcomes(undefined, visit);
      }
    }
    // On an ordered link, a message to a crashed node may be dropped, so that it does not block later messages.
    const isCrashed = this.model.synchronous === true && !(isUp && this.isUp(from));
    const free = (this.space.ordered && !isUp) || this.losesFreely || isCrashed;
    if (free || (layout.drops >= 0 && this.value(layout.drops) > 0)) {
      this.begin("drop", -1, -1, packet);
      this.packet = packet;
      this.removes = true;
      if (!free) this.spend(layout.drops);
      this.visitOutcomes(SILENT, visit);
    }
  }

  private step(node: number, kind: number, argument: number, visit: Visit): void {
    this.begin("node", node, kind, argument);
    this.visitOutcomes(undefined, visit);
  }

  /** Starts describing a new step in this object's fields. Returns whether the search continues. */
  private begin(stepKind: StepKind, node: number, kind: number, argument: number): boolean {
    this.stepKind = stepKind;
    this.node = node;
    this.kind = kind;
    this.argument = argument;
    this.packet = -1;
    this.removes = false;
    this.changes = 0;
    return !this.stopped;
  }

  private change(place: number, value: number): void {
    this.changed[this.changes] = place;
    this.values[this.changes++] = value;
  }

  private spend(place: number): void {
    this.change(place, this.value(place) - 1);
  }

  private spendTimer(timer: number): boolean {
    const { timeouts, timeoutsOf } = this.space.layout;
    if (timeouts >= 0) {
      if (this.value(timeouts) === 0) return false;
      this.spend(timeouts);
    }
    for (const { timer: name, place } of timeoutsOf) {
      if (name !== this.space.locals.timers.at(timer)) continue;
      if (this.value(place) === 0) return false;
      this.spend(place);
    }
    return true;
  }

  /**
   * Calls `visit` once for each possible outcome of the current step. A tick or a dropped message runs no node's code,
   * so its single outcome is passed as `only`.
   */
  private visitOutcomes(only: Outcome | undefined, visit: Visit): void {
    const { ticks, history } = this.space.layout;
    if (only !== undefined) {
      this.history = this.value(history);
      return this.visitOutcome(only, visit);
    }
    const tick = ticks < 0 ? 0 : this.value(ticks);
    const state = this.value(this.node);
    const outcomes = this.space.locals.outcomesOf(state, this.kind, this.argument, tick);
    for (const outcome of outcomes) {
      // Skip an event that has no effect, unless other events wait behind it. If the event is a message, it stays in
      // flight.
      if (outcome.idle && !this.isAwaited) continue;
      this.history = this.space.histories.after(this.value(history), outcome.seen);
      this.visitOutcome(outcome, visit);
    }
  }

  /**
   * Whether the current event must be taken even if it has no effect, because other events wait behind it. A request
   * blocks later requests, and a message on an ordered link blocks later messages. In a synchronous model, a message
   * also blocks the timers.
   */
  private get isAwaited(): boolean {
    if (this.kind === KIND.ask) return true;
    return this.removes && (this.space.ordered || this.model.synchronous === true);
  }

  private visitOutcome(outcome: Outcome, visit: Visit): void {
    if (this.stopped) return;
    this.outcome = outcome;
    this.moved = true;
    if (!this.space.ordered) this.sum();
    if (visit()) this.stopped = true;
  }

  /** Computes the fingerprint of the state after the step by updating the fingerprint of the state before it. */
  private sum(): void {
    const { outcome, node } = this;
    let { low, high } = this.from;
    let count = this.from.length - this.space.layout.length;
    if (node >= 0) {
      const before = this.value(node);
      low += lowLane(node, outcome.next) - lowLane(node, before);
      high += highLane(node, outcome.next) - highLane(node, before);
    }
    const place = this.space.layout.history;
    const was = this.value(place);
    if (was !== this.history) {
      low += lowLane(place, this.history) - lowLane(place, was);
      high += highLane(place, this.history) - highLane(place, was);
    }
    for (let i = 0; i < this.changes; i++) {
      const [at, value] = [this.changed[i]!, this.values[i]!];
      low += lowLane(at, value) - lowLane(at, this.value(at));
      high += highLane(at, value) - highLane(at, this.value(at));
    }
    if (this.removes) {
      low -= lowLane(IN_FLIGHT, this.packet);
      high -= highLane(IN_FLIGHT, this.packet);
      count--;
    }
    for (let i = 0; i < outcome.sent.length; i++) {
      const packet = outcome.sent[i]!;
      if (this.space.mergesMessages && this.isInFlight(packet, i)) continue;
      low += lowLane(IN_FLIGHT, packet);
      high += highLane(IN_FLIGHT, packet);
      count++;
    }
    this.inFlight = count;
    this.low = low | 0;
    this.high = high | 0;
  }

  /** Whether an equal message is in flight already, or was sent earlier in the same step. */
  private isInFlight(packet: number, sent: number): boolean {
    for (let i = 0; i < sent; i++) if (this.outcome.sent[i] === packet) return true;
    if (this.removes && packet === this.packet) return false;
    const { data, at, length } = this.from;
    for (let i = this.space.layout.length; i < length; i++) if (data[at + i] === packet) return true;
    return false;
  }

  /** Whether the step increases the number of messages in flight. */
  get sendsMore(): boolean {
    return this.inFlight > this.from.length - this.space.layout.length;
  }

  /** Upper bound on the number of integers in the state after the step. */
  get room(): number {
    return this.from.length + this.outcome.sent.length;
  }

  /** Writes the state after the step, and returns its length. */
  write(into: Int32Array, at: number): number {
    const { from, outcome } = this;
    const { layout } = this.space;
    for (let i = 0; i < layout.length; i++) into[at + i] = from.data[from.at + i]!;
    if (this.node >= 0) into[at + this.node] = outcome.next;
    into[at + layout.history] = this.history;
    for (let i = 0; i < this.changes; i++) into[at + this.changed[i]!] = this.values[i]!;
    let length = layout.length;
    let removed = !this.removes;
    for (let i = layout.length; i < from.length; i++) {
      const packet = from.data[from.at + i]!;
      if (!removed && packet === this.packet) removed = true;
      else into[at + length++] = packet;
    }
    for (let i = 0; i < outcome.sent.length; i++) {
      const packet = outcome.sent[i]!;
      if (this.space.mergesMessages && this.isInFlight(packet, i)) continue;
      length = this.insert(into, at, length, packet);
    }
    this.inFlight = length - layout.length;
    return length;
  }

  /**
   * Inserts a message into a state, and returns the state's new length. Messages are normally sorted by id. In an
   * ordered network, the message goes behind the others on its link.
   */
  private insert(into: Int32Array, at: number, length: number, packet: number): number {
    const link = this.space.ordered ? this.space.linkOf(packet) : 0;
    let place = length;
    while (place > this.space.layout.length) {
      const other = into[at + place - 1]!;
      if (this.space.ordered ? this.space.linkOf(other) <= link : other <= packet) break;
      into[at + place] = other;
      place--;
    }
    into[at + place] = packet;
    return length + 1;
  }

  /** The current step as an action, for counterexamples. */
  describe(): Action<V> {
    const { choices } = this.outcome;
    const chosen = choices.length === 0 ? {} : { choices };
    if (this.stepKind === "tick") return { type: "tick" };
    if (this.packet >= 0) {
      const { envelope } = this.space.locals.packets.at(this.packet);
      // The cast is safe because a step that involves a message has one of these three kinds.
      const type = this.stepKind as "deliver" | "duplicate" | "drop";
      return { type, ...envelope, ...chosen };
    }
    const node = this.model.nodes[this.node]!;
    const event = this.space.locals.eventOf(this.node, this.kind, this.argument);
    if (event.type === "ask") {
      return { type: "ask", node, ask: this.argument, request: event.request, ...chosen };
    }
    invariant(event.type !== "deliver", "a delivery has a message");
    return { ...event, node, ...chosen };
  }
}
