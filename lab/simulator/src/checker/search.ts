/**
 * Breadth-first search of a model. It visits states in the order of their distance from the start, so it finds a
 * shortest run to a violation. To save memory, it keeps whole states only for the current depth and the next. For older
 * states it keeps just a fingerprint and a link to the predecessor.
 */

import { checkOptionNames, invariant, type OptionNames, type Process, type Vocabulary } from "@quorate/kernel";

import { type Action, actionText } from "./action.ts";
import { Frontier } from "./frontier.ts";
import { checkModel, type Model, type View } from "./model.ts";
import { Path } from "./path.ts";
import { type InitialState, type PackedState, Space } from "./space.ts";
import { Steps } from "./steps.ts";
import { SymmetryReduction } from "./symmetry.ts";
import { synchronousModel } from "./synchronous-model.ts";
import { FingerprintTable } from "./table.ts";

export interface CheckOptions<V extends Vocabulary> {
  /** Maximum number of states. Default: two hundred million. */
  readonly maxStates?: number;
  /** Called periodically during the search. Return `stop` to end the search. */
  readonly onProgress?: (progress: Progress) => "stop" | void;
  /** Whether to use symmetry reduction, if the model declares symmetric nodes. Default: true. */
  readonly reduce?: boolean;
  /** Actions to perform first. The search begins in the state that they lead to. */
  readonly from?: readonly Action<V>[];
}

export interface Progress {
  readonly states: number;
  readonly transitions: number;
  /** Current distance from the initial state. */
  readonly depth: number;
  /** Number of states with unexplored successors. */
  readonly waiting: number;
}

export interface Verdict<V extends Vocabulary> {
  readonly states: number;
  readonly transitions: number;
  readonly depth: number;
  /**
   * How much of the model was searched:
   *
   * - `exhaustive`: all states within the budgets.
   * - `bounded`: the same, except for the states that {@link bounds} cut off.
   * - `stopped`: the search was ended early.
   */
  readonly coverage: "exhaustive" | "bounded" | "stopped";
  /** For each of the model's bounds, the number of steps that were skipped because they would exceed it. */
  readonly bounds: ReadonlyMap<string, number>;
  /** Probability that a state was missed because of a fingerprint collision. */
  readonly collisionProbability: number;
  readonly violation: Violation<V> | undefined;
  /** The model's coverage points (`marks`) and required states (`sometimes`) that no run has reached. */
  readonly unreached: readonly string[];
  /**
   * The number of states that a search without symmetry reduction would count. It is only computed for models with few
   * symmetric nodes.
   */
  readonly represented: number;
  /** Number of final states, in which nothing more can happen. */
  readonly ends: number;
  /** Number of distinct states of single nodes. */
  readonly nodeStates: number;
  /** Number of steps for which the protocol's code ran. All other steps came from a cache. */
  readonly protocolSteps: number;
}

export interface Violation<V extends Vocabulary> {
  readonly invariant: string;
  /** A shortest run to the violation, from the initial state. */
  readonly trace: readonly Action<V>[];
  /** The same run as text, one line per action. */
  readonly lines: readonly string[];
}

/**
 * Where an invariant was violated. If `within` is true, the violation happened during a step out of `state`. Otherwise
 * `state` itself violates the invariant.
 */
interface ViolationSite {
  readonly invariant: string;
  readonly state: number;
  readonly within: boolean;
}

const CHECK_OPTIONS: OptionNames<CheckOptions<Vocabulary>> = {
  maxStates: true,
  onProgress: true,
  reduce: true,
  from: true,
};
const MAX_STATES = 200_000_000;
const REPORT_EVERY = 1 << 13;

/**
 * Searches a model. The result is deterministic.
 *
 * @throws TypeError if an option or a property of the model is unknown, or if a handler, an invariant or another
 *   function of the model is `async` or returns a promise.
 * @example
 * class Idle { onStart() {} onMessage() {} }
 * const result = check({ nodes: ["a", "b"], create: () => new Idle(), network: "merging", budgets: { crashes: 1 } });
 * console.log(result.coverage); // "exhaustive"
 */
export function check<V extends Vocabulary, P extends Process<V>, H = undefined>(
  model: Model<V, P, H>,
  options: CheckOptions<V> = {},
): Verdict<V> {
  checkModel(model);
  checkOptionNames(options, CHECK_OPTIONS);
  return new Search(synchronousModel(model), options).run();
}

class Search<V extends Vocabulary, P extends Process<V>, H> {
  private readonly model: Model<V, P, H>;
  private readonly options: CheckOptions<V>;
  private readonly space: Space<V, P, H>;
  private readonly steps: Steps<V, P, H>;
  private readonly canon: SymmetryReduction<V, P, H> | undefined;
  private readonly table = new FingerprintTable();
  private readonly unreached: Map<string, ((view: View<V, P, H>) => boolean) | undefined>;
  private readonly bounds = new Map<string, number>();
  private readonly scratch: PackedState = { data: new Int32Array(64), at: 0, length: 0, low: 0, high: 0 };
  private next = new Frontier();
  private transitions = 0;
  private depth = 0;
  private ends = 0;
  private represented = 0;
  private number = 0;
  private site: ViolationSite | undefined;
  /** The actions that lead to each initial state, by the state's id. */
  private readonly roots = new Map<number, readonly Action<V>[]>();
  /** Whether fingerprints are updated incrementally. */
  private readonly sums: boolean;
  /** Maximum number of messages in flight. */
  private readonly most: number;
  private stopped = false;

  constructor(model: Model<V, P, H>, options: CheckOptions<V>) {
    this.model = model;
    this.options = options;
    this.space = new Space(model);
    this.steps = new Steps(this.space, model);
    const reduces = model.symmetry !== undefined && options.reduce !== false;
    this.canon = reduces ? new SymmetryReduction(this.space, model) : undefined;
    this.sums = !reduces && model.network !== "ordered";
    this.most = model.budgets?.inFlight ?? Infinity;
    this.unreached = new Map([
      ...(model.marks ?? []).map((mark) => [mark, undefined] as const),
      ...Object.entries(model.sometimes ?? {}),
    ]);
  }

  run(): Verdict<V> {
    for (const { numbers, actions } of this.initialStates()) {
      const { size } = this.table;
      this.writeScratch(numbers);
      if (this.arrive(-1)) this.roots.set(size, actions);
    }
    while (this.next.count > 0 && this.site === undefined && !this.stopped) this.level();
    return this.verdict();
  }

  /**
   * Returns the initial states with the actions that lead to them. There are several if nodes make random choices when
   * they start.
   */
  private initialStates(): readonly InitialState<V>[] {
    const { from } = this.options;
    if (from === undefined) return this.space.initialStates();
    return [{ numbers: this.space.along(Path.along(this.model, from)), actions: from }];
  }

  private level(): void {
    const level = this.next;
    this.next = new Frontier();
    const body = { data: this.scratch.data, at: 0, length: 0, low: 0, high: 0 };
    const visit = (): boolean => this.visit();
    for (let i = 0; i < level.count; i++) {
      this.number = level.read(body);
      if (!this.steps.expand(body, visit) && this.site === undefined) this.finish(body);
      if (this.site !== undefined) return;
      if (this.number % REPORT_EVERY === 0) this.report(level.count - i);
      if (this.stopped) return;
    }
    if (this.next.count > 0) this.depth++;
  }

  private report(left: number): void {
    const { onProgress, maxStates = MAX_STATES } = this.options;
    if (this.table.size >= maxStates) this.stopped = true;
    const { transitions, depth } = this;
    const waiting = left + this.next.count;
    const request = onProgress?.({ states: this.table.size, transitions, depth, waiting });
    if (request === "stop") this.stopped = true;
  }

  /**
   * Called for each possible step, which `this.steps` describes during the call. Records the state that the step leads
   * to, and returns whether the search is over.
   */
  private visit(): boolean {
    const { steps, scratch } = this;
    const { outcome } = steps;
    this.transitions++;
    if (outcome.failure !== undefined) {
      this.site = { invariant: outcome.failure, state: this.number, within: true };
      return true;
    }
    if (outcome.bound !== undefined) return this.cut(outcome.bound);
    if (!this.sums) this.copyStep();
    if (steps.inFlight > this.most && steps.sendsMore) {
      return this.cut(`at most ${this.most} messages in flight`);
    }
    for (const mark of outcome.marks) this.unreached.delete(mark);
    if (this.sums) {
      const number = this.table.add(steps.low, steps.high, this.number);
      if (number < 0) return false;
      this.copyStep();
      scratch.low = steps.low;
      scratch.high = steps.high;
      this.settle(number);
    } else {
      this.arrive(this.number);
    }
    if (this.table.size >= (this.options.maxStates ?? MAX_STATES)) this.stopped = true;
    return this.site !== undefined || this.stopped;
  }

  private cut(bound: string): false {
    this.bounds.set(bound, (this.bounds.get(bound) ?? 0) + 1);
    return false;
  }

  /** Writes the state after the current step to `scratch`. */
  private copyStep(): void {
    const { steps, scratch } = this;
    if (scratch.data.length < steps.room) scratch.data = new Int32Array(2 * steps.room);
    scratch.length = steps.write(scratch.data, 0);
  }

  private writeScratch(numbers: readonly number[]): void {
    this.scratch.data = Int32Array.from(numbers);
    this.scratch.length = numbers.length;
  }

  /** Records the state in `scratch` as visited, unless it is already known. Returns whether it was new. */
  private arrive(parent: number): boolean {
    const { scratch } = this;
    this.canon?.reduce(scratch);
    this.space.fingerprint(scratch);
    const number = this.table.add(scratch.low, scratch.high, parent);
    if (number >= 0) this.settle(number);
    return number >= 0;
  }

  /** Checks the invariants on the new state in `scratch`, and queues it for the next depth. */
  private settle(number: number): void {
    const { scratch, space } = this;
    this.next.push(number, scratch);
    this.represented += this.canon?.orbit ?? 1;
    const broken = space.broken(scratch);
    if (broken !== undefined) {
      this.site = { invariant: broken, state: number, within: false };
      return;
    }
    for (const [name, holds] of this.unreached) {
      if (holds?.(space.view(scratch)) === true) this.unreached.delete(name);
    }
  }

  /** Counts a state in which no step is possible, and checks the model's `atEnd` condition on it. */
  private finish(body: PackedState): void {
    this.ends++;
    const broken = this.model.atEnd?.(this.space.view(body));
    if (broken !== undefined) this.site = { invariant: broken, state: this.number, within: false };
  }

  /**
   * Reconstructs the run that leads to a violation. Symmetry reduction may have renamed the nodes in each stored state
   * differently. So the steps are computed again, which gives each node one name throughout the run.
   */
  private trace({ state, within }: ViolationSite): readonly Action<V>[] {
    const numbers: number[] = [];
    for (let at = state; at >= 0; at = this.table.parentOf(at)) numbers.push(at);
    const root = numbers.pop()!;
    const { numbers: first, actions } = this.initialStates().find(({ numbers: begin }) => {
      this.writeScratch(begin);
      return this.isIn(root);
    })!;
    const trace = [...(this.roots.get(root) ?? actions)];
    let body = this.space.body(first);
    for (const number of numbers.toReversed()) {
      let after: PackedState | undefined;
      this.steps.expand(body, () => {
        this.copyStep();
        const real = Array.from(this.scratch.data.subarray(0, this.scratch.length));
        if (this.steps.outcome.failure !== undefined || !this.isIn(number)) return false;
        trace.push(this.steps.describe());
        after = this.space.body(real);
        return true;
      });
      invariant(after !== undefined, "the run to a visited state can be reconstructed");
      body = after;
    }
    if (within) {
      this.steps.expand(body, () => {
        if (this.steps.outcome.failure === undefined) return false;
        trace.push(this.steps.describe());
        return true;
      });
    }
    return trace;
  }

  /** Returns whether the state in `scratch` is the visited state with this id, or is symmetric to it. */
  private isIn(number: number): boolean {
    this.canon?.reduce(this.scratch);
    this.space.fingerprint(this.scratch);
    return this.table.is(number, this.scratch.low, this.scratch.high);
  }

  private violation(site: ViolationSite): Violation<V> {
    const trace = this.trace(site);
    // Symmetry reduction may have renamed the nodes in the violation's text. Replay the trace to get a text whose names
    // match the trace.
    const broken = this.canon && Path.along(this.model, trace).broken;
    const lines = trace.map((action) => actionText(action, this.model.format));
    return { invariant: broken ?? site.invariant, trace, lines };
  }

  private verdict(): Verdict<V> {
    const { table, transitions, depth, bounds, site, ends, space, represented } = this;
    return {
      states: table.size,
      transitions,
      depth,
      coverage: this.stopped || site !== undefined ? "stopped" : bounds.size > 0 ? "bounded" : "exhaustive",
      bounds,
      collisionProbability: table.collisionProbability,
      violation: site && this.violation(site),
      unreached: [...this.unreached.keys()],
      represented,
      ends,
      nodeStates: space.locals.states.size,
      protocolSteps: space.locals.steps,
    };
  }
}
