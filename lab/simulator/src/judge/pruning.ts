/**
 * Prunes the linearizability search by looking ahead in the history. It detects when a later result has become
 * impossible in a configuration, and which writes no later result can reveal.
 *
 * There are three rules. They never change the verdict, and they have no effect if the model does not name its states:
 *
 * - A state that only one operation produces cannot come back after a change. So it must not be changed while a later
 *   result needs it.
 * - The next result must be reachable by appends, either from the current state or from one that a later operation sets
 *   (a "reset"). For a text, that means being a prefix of the next text that is read.
 * - A write that no result reveals can be treated as overwritten at once.
 */

import { type Configuration, countAt, isDone } from "./configuration.ts";
import type { OpenOperations } from "./open-operations.ts";
import { BLANK, type States } from "./states.ts";
import { ANYTHING, BLIND, OTHER, type Effect, type Item, type Timeline } from "./timeline.ts";

export class Pruning<State, Op> {
  private readonly timeline: Timeline<Op>;
  private readonly states: States<State, Op>;
  private readonly present: OpenOperations<Op>;
  /** Whether the model gives a name to the state that each write produces, for all writes in this history. */
  private readonly named: boolean;
  /**
   * For each state that the model has named, how many operations produce it. The initial state gets one extra count.
   */
  private readonly sources: number[];
  /**
   * For each state that the model has named, the operations that are only possible in that state, in the order of their
   * returns.
   */
  private readonly watchers: Item<Op>[][];
  /**
   * For each state that the model has named, the position in the history at which the last operation that requires this
   * state returns.
   */
  private readonly lastWatched: number[];
  /**
   * For some operations, the model does not say which state they require. This is the position in the history at which
   * the last of them returns.
   */
  private lastWatchingAnything = -1;
  /** The "resets": operations that replace the state instead of growing it, ordered by call. */
  private readonly resets: Item<Op>[] = [];
  /** For each position in the history, how many overwriting operations (`resets`) were called before it. */
  private readonly resetsBefore: number[];
  /** Whether the model implements `reaches` and the history has operations that grow the state, such as appends. */
  private readonly growing: boolean;
  /** Whether some write depends on the state in a way that the model's traits do not describe. */
  private readonly opaque: boolean;
  private readonly comparableUnknown: readonly Effect<Op>[];
  /**
   * Caches, for each operation, which overwrites could explain its result if appends followed them. Only overwrites
   * with an unknown outcome are listed.
   */
  private readonly unknownResets = new Map<Item<Op>, readonly Effect<Op>[]>();
  /**
   * `Model.reaches` can test the results of only some operations. For each position in the history, this holds the
   * position at which the next of them returns, or the history's end if none does.
   */
  private readonly nextAnswer: number[];

  constructor(timeline: Timeline<Op>, states: States<State, Op>, present: OpenOperations<Op>) {
    this.timeline = timeline;
    this.states = states;
    this.present = present;
    const byName = Array.from({ length: timeline.names });
    this.sources = byName.map((_, name) => (name === timeline.origin ? 1 : 0));
    this.watchers = byName.map(() => []);
    this.lastWatched = byName.map(() => -1);
    const { events } = timeline;
    this.resetsBefore = [0];
    for (const { type, item } of events) {
      if (type === "call") this.note(item);
      this.resetsBefore.push(this.resets.length);
    }
    this.growing = states.comparesReach && timeline.effects.some(({ grows }) => grows);
    for (const watchers of this.watchers) watchers.sort((a, b) => a.returnAt - b.returnAt);
    this.named =
      timeline.origin >= 0 && events.every(({ item: { effect } }) => effect.readOnly || effect.leaves !== ANYTHING);
    this.opaque = events.some(({ item: { effect } }) => !effect.readOnly && effect.needs === ANYTHING && !effect.grows);
    this.comparableUnknown = timeline.unknown.filter(isComparable);
    this.nextAnswer = Array.from({ length: events.length + 1 }, () => events.length);
    for (let at = events.length - 1; at >= 0; at--) {
      const { type, item } = events[at]!;
      const isAnswer = type === "return" && isComparable(item.effect);
      this.nextAnswer[at] = isAnswer ? at : this.nextAnswer[at + 1]!;
    }
  }

  /**
   * Whether the history is plainly illegal, because some result requires a state that no earlier operation produces.
   */
  get isImpossible(): boolean {
    if (!this.named) return false;
    const { events, origin, names } = this.timeline;
    const left = Array.from({ length: names }, (_, name) => name === origin);
    for (const { type, item } of events) {
      const { needs, leaves, readOnly } = item.effect;
      if (type === "call" && !readOnly) left[leaves] = true;
      if (type === "return" && needs >= 0 && !left[needs]) return true;
    }
    return false;
  }

  /**
   * Returns whether no result from `position` on can reveal this write. That is so if the write is possible in every
   * state, and nothing depends on the value that it writes.
   */
  isHidden({ needs, leaves }: Effect<Op>, position: number): boolean {
    return (
      needs === BLIND && leaves >= 0 && this.lastWatchingAnything < position && this.lastWatched[leaves]! < position
    );
  }

  /**
   * Returns whether the last change of state has made a later result impossible, so that the search can drop this
   * configuration. `from` is the name of the state before the change.
   */
  isDeadEnd(configuration: Configuration<Op>, from: number): boolean {
    return this.leftTooEarly(configuration, from) || this.isOutgrown(configuration);
  }

  private leftTooEarly(configuration: Configuration<Op>, from: number): boolean {
    if (!this.named || from === configuration.name || this.sources[from] !== 1) return false;
    const watchers = this.watchers[from]!;
    const { position } = configuration;
    for (let i = watchers.length - 1; i >= 0; i--) {
      const watcher = watchers[i]!;
      if (watcher.returnAt < position) return false;
      if (watcher.callAt > position || !isDone(configuration, watcher)) return true;
    }
    return false;
  }

  /**
   * Returns whether the next recorded result has become impossible. Appends cannot produce it from `state`, nor from
   * any state that a later overwrite sets.
   */
  isOutgrown(configuration: Configuration<Op>, state: number = configuration.state): boolean {
    if (!this.growing) return false;
    const answer = this.answerAfter(configuration);
    if (answer === undefined || this.states.reaches(state, answer.effect)) return false;
    return !this.mayReset(configuration, answer);
  }

  /**
   * Looks ahead in the history, and returns the first operation that is not linearized yet and whose result
   * `Model.reaches` can test.
   */
  private answerAfter(configuration: Configuration<Op>): Item<Op> | undefined {
    const { events } = this.timeline;
    let at = this.nextAnswer[configuration.position]!;
    while (at < events.length) {
      const { item } = events[at]!;
      if (!hasHappened(configuration, item)) return item;
      at = this.nextAnswer[at + 1]!;
    }
    return undefined;
  }

  /**
   * Returns whether the result of the operation `answer` could come from an overwrite followed by appends. Only pending
   * and later overwrites are considered.
   */
  private mayReset(configuration: Configuration<Op>, answer: Item<Op>): boolean {
    const { position, used } = configuration;
    for (const item of this.present.writers) {
      if (item === answer || item.effect.grows || isDone(configuration, item)) continue;
      if (this.states.leadsTo(item.effect, answer.effect)) return true;
    }
    const end = this.resetsBefore[answer.returnAt]!;
    for (let i = this.resetsBefore[position]!; i < end; i++) {
      const { unknown, effect } = this.resets[i]!;
      if (!unknown && this.states.leadsTo(effect, answer.effect)) return true;
    }
    return this.unknownResetsTo(answer).some((effect) => {
      const next = effect.unknown[countAt(used, effect.counter)];
      return next !== undefined && next.callAt < answer.returnAt;
    });
  }

  private unknownResetsTo(answer: Item<Op>): readonly Effect<Op>[] {
    let found = this.unknownResets.get(answer);
    if (found === undefined) {
      found = this.timeline.unknown.filter((effect) => !effect.grows && this.states.leadsTo(effect, answer.effect));
      this.unknownResets.set(answer, found);
    }
    return found;
  }

  /**
   * Returns whether the current state will be overwritten before any result depends on it, so that its value no longer
   * matters. That is so if appends to this state cannot produce the next result, nor the result of any operation that
   * could be linearized before that one.
   */
  isBlank(configuration: Configuration<Op>): boolean {
    const { state, position, used } = configuration;
    if (!this.growing || this.opaque || state === BLANK) return false;
    const answer = this.answerAfter(configuration);
    if (answer !== undefined && this.states.reaches(state, answer.effect)) return false;
    const { events } = this.timeline;
    const { readers, writers } = this.present;
    const mayTell = (item: Item<Op>): boolean =>
      isComparable(item.effect) && !hasHappened(configuration, item) && this.states.reaches(state, item.effect);
    for (const item of readers) if (mayTell(item)) return false;
    for (const item of writers) if (mayTell(item)) return false;
    const end = answer?.returnAt ?? events.length;
    for (let at = position + 1; at < end; at++) {
      const { type, item } = events[at]!;
      if (type === "call" && !item.unknown && mayTell(item)) return false;
    }
    return !this.comparableUnknown.some(
      (effect) => countAt(used, effect.counter) < effect.unknown.length && this.states.reaches(state, effect),
    );
  }

  private note(item: Item<Op>): void {
    const { readOnly, needs, leaves, grows } = item.effect;
    const { returnAt } = item;
    if (!readOnly && leaves >= 0) this.sources[leaves]!++;
    if (!readOnly && !grows) this.resets.push(item);
    if (needs >= 0) {
      this.lastWatched[needs] = Math.max(this.lastWatched[needs]!, returnAt);
      if (returnAt !== Infinity) this.watchers[needs]!.push(item);
    } else if (needs === ANYTHING || needs === OTHER) {
      this.lastWatchingAnything = Math.max(this.lastWatchingAnything, returnAt);
    }
  }
}

/**
 * Whether {@link Model.reaches} can test an operation's result: the operation only reads, or it requires one particular
 * state.
 */
function isComparable<Op>({ readOnly, needs }: Effect<Op>): boolean {
  return readOnly || needs >= 0;
}

/** Returns whether an operation that has not returned yet has already taken effect in this configuration. */
function hasHappened<Op>(configuration: Configuration<Op>, item: Item<Op>): boolean {
  return item.callAt <= configuration.position && isDone(configuration, item);
}
