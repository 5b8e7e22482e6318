/**
 * Three implementations of the simulator's choices that are used for replays. One gives default results, one records
 * results, and one reads them back from a recording.
 */

import type { NodeId } from "@quorate/kernel";

import { type Choices, LOST } from "../simulator/choices.ts";
import { Counts, type Choice, type ChoiceKind } from "./intervention.ts";

/**
 * Default results: messages and writes take a millisecond, messages arrive once, and crashes lose all unsynced
 * records. Only timers differ between nodes, so that elections do not tie: the higher a node's index, the longer its
 * jitter.
 */
export class DefaultChoices implements Choices {
  private readonly size: number;
  private readonly counts: Counts = new Counts();

  constructor(size: number) {
    this.size = size;
  }

  message(): number {
    return 1;
  }

  copy(): number {
    return LOST;
  }

  jitter(node: number, _timer: string, range: number): number {
    return Math.floor((range * node) / this.size);
  }

  write(): number {
    return 1;
  }

  losesCheckpoint(): boolean {
    return false;
  }

  busy(): boolean {
    return false;
  }

  /** Answers `ctx.choose` by cycling through all options. */
  choice(node: number, count: number): number {
    return (node + this.counts.next("choice", `${node}`)) % count;
  }

  kept(): number {
    return 0;
  }

  hint(): number {
    return LOST;
  }

  rate(): number {
    return 0;
  }

  offset(): number {
    return 0;
  }

  calm(): void {
    // Nothing to do: there are no faults by default.
  }
}

/** Looks up the results of the simulator's choices in a recording of a run. */
export interface Answers {
  /** The recorded result of the next choice of this kind, if there is one. */
  next(kind: ChoiceKind, about: About): number | undefined;
}

/** What a choice is about: the index of a node or a link, or a node's timer. */
export type About = number | string;

/** A map whose key is the kind of a choice together with the node, link or timer that it is about. */
export class ByChoicePoint<T> {
  private readonly kinds: Map<ChoiceKind, Map<About, T>> = new Map();
  private readonly numbers: ReadonlyMap<NodeId, number>;

  constructor(nodes: readonly NodeId[]) {
    this.numbers = new Map(nodes.map((node, i) => [node, i]));
  }

  get(kind: ChoiceKind, about: About): T | undefined {
    return this.kinds.get(kind)?.get(about);
  }

  /**
   * Returns the entry for a choice, and creates it with `make` if there is none. `on` is the text form, such as
   * `n1.n2`.
   */
  for(kind: ChoiceKind, on: string, make: () => T): T {
    const about = this.about(kind, on);
    const known = this.get(kind, about);
    if (known !== undefined) return known;
    const made = make();
    const kinds = this.kinds.get(kind) ?? new Map<About, T>();
    this.kinds.set(kind, kinds.set(about, made));
    return made;
  }

  private about(kind: ChoiceKind, on: string): About {
    const [first = "", second = ""] = on.split(".");
    const node = this.numbers.get(first) ?? 0;
    if (kind === "timer") return timerWord(node, decodeURIComponent(second));
    return second === "" ? node : node * this.numbers.size + (this.numbers.get(second) ?? 0);
  }
}

/**
 * One recurring choice of the simulator, such as the delay of each message on one link. This holds the recorded results
 * for that choice, and counts how often it has been made.
 */
class ChoicePoint {
  readonly values: Map<number, number> = new Map();
  private asked = 0;

  next(): number | undefined {
    return this.values.get(this.asked++);
  }
}

/**
 * Replays recorded choices by their order. For example, the nth message on a link gets the delay that was recorded for
 * the nth message on that link. If nothing was recorded for a link, its messages are not even counted.
 */
export class CountedAnswers implements Answers {
  private readonly points: ByChoicePoint<ChoicePoint>;

  constructor(nodes: readonly NodeId[], choices: readonly Choice[]) {
    this.points = new ByChoicePoint(nodes);
    for (const { kind, on, nth, value } of choices) {
      this.points.for(kind, on, () => new ChoicePoint()).values.set(nth, value);
    }
  }

  next(kind: ChoiceKind, about: About): number | undefined {
    return this.points.get(kind, about)?.next();
  }
}

/**
 * Gives each choice its recorded result. If none was recorded, the fallback `usual` decides, normally with the default.
 * `usual` is called even if its result is not needed, so that its later random numbers stay the same.
 */
export class ListedChoices implements Choices {
  private readonly size: number;
  private readonly answers: Answers;
  private readonly usual: Choices;

  constructor(size: number, answers: Answers, usual: Choices = new DefaultChoices(size)) {
    this.size = size;
    this.answers = answers;
    this.usual = usual;
  }

  private link(from: number, to: number): number {
    return from * this.size + to;
  }

  message(from: number, to: number, crowded: boolean, now: number): number {
    const usual = this.usual.message(from, to, crowded, now);
    return this.find("message", this.link(from, to)) ?? usual;
  }

  copy(from: number, to: number): number {
    const usual = this.usual.copy(from, to);
    return this.find("copy", this.link(from, to)) ?? usual;
  }

  jitter(node: number, timer: string, range: number): number {
    const usual = this.usual.jitter(node, timer, range);
    return Math.min(range, this.find("timer", timerWord(node, timer)) ?? usual);
  }

  write(node: number): number {
    const usual = this.usual.write(node);
    return this.find("write", node) ?? usual;
  }

  losesCheckpoint(node: number): boolean {
    const usual = this.usual.losesCheckpoint(node) ? 1 : 0;
    return (this.find("unfinished", node) ?? usual) === 1;
  }

  busy(node: number): boolean {
    const usual = this.usual.busy(node) ? 1 : 0;
    return (this.find("busy", node) ?? usual) === 1;
  }

  choice(node: number, count: number): number {
    const usual = this.usual.choice(node, count);
    return (this.find("choice", node) ?? usual) % count;
  }

  kept(node: number, unsynced: number): number {
    const usual = this.usual.kept(node, unsynced);
    return Math.min(unsynced, this.find("kept", node) ?? usual);
  }

  hint(node: number, gone: number): number {
    const usual = this.usual.hint(node, gone);
    return this.find("hint", this.link(node, gone)) ?? usual;
  }

  rate(node: number): number {
    const usual = this.usual.rate(node);
    return this.find("rate", node) ?? usual;
  }

  offset(node: number): number {
    const usual = this.usual.offset(node);
    return this.find("offset", node) ?? usual;
  }

  calm(): void {
    this.usual.calm();
  }

  private find(kind: ChoiceKind, about: About): number | undefined {
    return this.answers.next(kind, about);
  }
}

function timerWord(node: number, timer: string): string {
  return `${node} ${timer}`;
}

/**
 * Records the simulator's choices. `inner` makes each choice, and the `note` callback is told the result and whether it
 * equals the default.
 */
export class RecordingChoices implements Choices {
  private readonly nodes: readonly NodeId[];
  private readonly inner: Choices;
  private readonly defaults: Choices;
  private readonly note: (kind: ChoiceKind, on: string, value: number, isDefault: boolean) => void;

  constructor(nodes: readonly NodeId[], inner: Choices, note: RecordingChoices["note"]) {
    this.nodes = nodes;
    this.inner = inner;
    this.defaults = new DefaultChoices(nodes.length);
    this.note = note;
  }

  message(from: number, to: number, crowded: boolean, now: number): number {
    const value = this.inner.message(from, to, crowded, now);
    return this.noted("message", this.link(from, to), value, 1);
  }

  copy(from: number, to: number): number {
    return this.noted("copy", this.link(from, to), this.inner.copy(from, to), LOST);
  }

  jitter(node: number, timer: string, range: number): number {
    const value = this.inner.jitter(node, timer, range);
    const usual = this.defaults.jitter(node, timer, range);
    return this.noted("timer", this.timer(node, timer), value, usual);
  }

  write(node: number): number {
    return this.noted("write", this.node(node), this.inner.write(node), 1);
  }

  losesCheckpoint(node: number): boolean {
    const value = this.inner.losesCheckpoint(node) ? 1 : 0;
    return this.noted("unfinished", this.node(node), value, 0) === 1;
  }

  busy(node: number): boolean {
    return this.noted("busy", this.node(node), this.inner.busy(node) ? 1 : 0, 0) === 1;
  }

  choice(node: number, count: number): number {
    const value = this.inner.choice(node, count);
    return this.noted("choice", this.node(node), value, this.defaults.choice(node, count));
  }

  kept(node: number, unsynced: number): number {
    return this.noted("kept", this.node(node), this.inner.kept(node, unsynced), 0);
  }

  hint(node: number, gone: number): number {
    return this.noted("hint", this.link(node, gone), this.inner.hint(node, gone), LOST);
  }

  rate(node: number): number {
    return this.noted("rate", this.node(node), this.inner.rate(node), 0);
  }

  offset(node: number): number {
    return this.noted("offset", this.node(node), this.inner.offset(node), 0);
  }

  calm(): void {
    this.inner.calm();
  }

  private node(node: number): string {
    return this.nodes[node]!;
  }

  private link(from: number, to: number): string {
    return `${this.nodes[from]}.${this.nodes[to]}`;
  }

  /** Escapes a timer's name, so that it contains none of the characters that separate the parts of an encoded run. */
  private timer(node: number, timer: string): string {
    const word = encodeURIComponent(timer).replaceAll(".", "%2E").replaceAll("~", "%7E");
    return `${this.nodes[node]}.${word}`;
  }

  private noted(kind: ChoiceKind, on: string, value: number, usual: number): number {
    this.note(kind, on, value, value === usual);
    return value;
  }
}
