/**
 * Simulates a run in two phases: safety, then liveness, as in TigerBeetle's simulator. In the first phase there are
 * faults, and all invariants must hold. In the second phase the faults end among a subset of the nodes, the "core",
 * which must then converge and serve requests.
 *
 * Every run has a budget of steps. Exceeding it is a violation, because a correct protocol becomes idle.
 */

import {
  AsyncCallbackError,
  type Broken,
  InvariantChecker,
  InvariantViolation,
  messageOf,
  type NodeId,
  type Process,
  Random,
  type RequestId,
  type Vocabulary,
} from "@quorate/kernel";

import { FaultAtlas } from "../nemesis/atlas.ts";
import type { Nemesis, NemesisView } from "../nemesis/nemesis.ts";
import { SeededChoices, type Choices } from "../simulator/choices.ts";
import type { Observer } from "../simulator/observer.ts";
import type { SimulationOptions } from "../simulator/options.ts";
import { Simulation } from "../simulator/simulation.ts";
import type { Cluster, Settled, Subject, Workload } from "../subject.ts";
import { type Action, endFaults, type Outside, perform } from "./action.ts";
import { DecisionLog, decisionsOf, type Entry } from "./decision-log.ts";
import { Clients, randomOf } from "./clients.ts";
import type { DecisionKind, Intervention, Timed } from "./intervention.ts";
import { CountedAnswers, ListedChoices, RecordingChoices } from "./listed-choices.ts";
import { both, hooksOf } from "./observers.ts";
import { DefaultedChoices } from "./defaulted-choices.ts";
import { budgetOf, checked, planOf } from "./plan.ts";
import { type Run, RunError } from "./run.ts";
import type { Plan } from "./scenario.ts";
import { type AnySimulation, RunNemesisView, SimulationView } from "./views.ts";
import { type Past, TimedAnswers } from "./timed-answers.ts";

/** A violation found in a run. */
export interface Finding {
  /**
   * The name of the violated invariant, or one of three special names: `stops` if a process threw, `livelock` if the
   * budget of steps was exceeded, and `liveness` if the cluster did not converge in time after the faults.
   */
  readonly invariant: string;
  readonly text: string;
  readonly atMs: number;
  readonly step: number;
}

export interface Outcome {
  readonly finding: Finding | undefined;
  readonly steps: number;
  /** The end of the run in virtual time. */
  readonly atMs: number;
  /** Number of operations that clients were told to start. A workload with its own clients may skip most of them. */
  readonly asked: number;
  /** Number of operations that succeeded. */
  readonly served: number;
  readonly marks: ReadonlyMap<string, number>;
  /**
   * The decisions needed to replay this run, in order: its actions, and each choice that did not have its default
   * result. The list is empty unless the `record` option is set.
   */
  readonly decisions: readonly Intervention[];
  /** The complete decision log. It is empty unless the `record` option is set. */
  readonly entries: readonly Entry[];
  /** The history of the clients' operations, if the protocol's workload records one. */
  readonly history: string | undefined;
}

/** An additional observer, which also receives actions and violations. */
export interface Spectator extends Observer<Vocabulary, Process<Vocabulary>> {
  /** Called once, before the nodes start. */
  opened?(simulation: { readonly now: number; readonly steps: number }): void;
  acted?(action: Action): void;
  /** Called when a client has sent `request` to a running node. The response will have the same `id`. */
  asked?(node: NodeId, id: RequestId, request: unknown): void;
}

export interface PlayOptions {
  /** Whether to record every decision. */
  readonly record?: boolean;
  /**
   * Limits the memory for recording. It is the maximum number of decisions, and also of client operations in the
   * history. Default: {@link RECORDED}.
   */
  readonly recordedMost?: number;
  readonly spectator?: Spectator;
  /** Maximum number of steps in both phases. Default: {@link BUDGET}, more for a long run. */
  readonly budget?: number;
  /** Whether to record the clients' history. */
  readonly history?: boolean;
  /** Whether to freeze all messages and records. This catches a protocol that modifies them later, but is slower. */
  readonly freeze?: boolean;
  /**
   * A recording of an earlier run to imitate. Each random choice gets the result that it had at about the same time in
   * the recording.
   */
  readonly past?: Past;
  /**
   * The kinds of choices, such as message delays, that get their default result instead of a random one. The scenario
   * stays the same, but the run has fewer events.
   */
  readonly defaulted?: ReadonlySet<DecisionKind>;
}

/** Default maximum number of recorded decisions and operations. Each takes a few hundred bytes. */
const RECORDED = 2_000_000;
/** Time that clients wait for a response. */
const DEADLINE_MS = 3_000;
/**
 * Once the faults have ended, the simulator checks at this interval whether the cluster has converged, and sends it an
 * operation.
 */
const PROBE_MS = 100;
/**
 * Once the faults have ended, the simulator sends operations of its own to see whether the cluster serves them. Their
 * numbers start here, unless a long run's clients have already passed this number.
 */
const PROBES = 1_000_000;

/**
 * Simulates `run` to its end.
 * @throws RunError if the run belongs to another subject, or is too long to be recorded.
 */
export function play(subject: Subject, run: Run, options: PlayOptions = {}): Outcome {
  return new Play(subject, run, options).toTheEnd();
}

/** A fault injector (nemesis) or the simulated clients, with the time `at` of their next action. */
interface Actor {
  at: number;
  readonly nemesis: Nemesis;
  readonly nemesisView: NemesisView;
}

interface Asked {
  readonly op: number;
  readonly deadline: number;
}

/**
 * A run that is being simulated. {@link play} simulates it to its end. A viewer can instead advance it bit by bit, and
 * change its future actions.
 */
export class Play {
  private readonly run: Run;
  private readonly options: PlayOptions;
  private readonly cluster: Cluster;
  private readonly plan: Plan | undefined;
  private readonly workload: Workload;
  private readonly invariants: InvariantChecker<Process<Vocabulary>>;
  private readonly simulation: AnySimulation;
  private readonly clients: Clients | undefined;
  private actors: Actor[] = [];
  private isStarted = false;
  private listed: readonly Timed[];
  private nextListed = 0;
  /** Whether any disk has lost sectors. If so, all remaining nodes may be needed to repair them. */
  private corrupted = false;
  private readonly decisionLog: DecisionLog | undefined;
  private readonly view: SimulationView;
  private finding: Finding | undefined;
  /** The operations that are waiting for a response, by request id, the oldest first. */
  private readonly waiting: Map<RequestId, Asked> = new Map();
  /** The responses that the current step has sent. They are passed to the workload once the step has ended. */
  private answers: { readonly op: number; readonly response: unknown }[] = [];
  private asked = 0;
  private served = 0;

  /** The nodes that must converge after the faults have ended. It is `undefined` until then. */
  private core: readonly NodeId[] | undefined;
  private calmUntil = Infinity;
  private nextProbe = Infinity;
  private probes = 0;
  /** The number of the first operation that is sent after the faults have ended. */
  private firstProbe = PROBES;
  private servedInCalm = false;
  private converged = false;

  constructor(subject: Subject, run: Run, options: PlayOptions) {
    this.run = run;
    this.options = options;
    this.cluster = subject.open(run.settings, run.bug);
    this.listed = checked(run.interventions, this.cluster.nodes);
    this.plan = planOf(run, this.cluster);
    this.view = new SimulationView(options.history ?? false, (each) => this.settle(each));
    if (options.record === true) this.decisionLog = new DecisionLog();
    this.workload = this.cluster.workload(this.view);
    this.invariants = new InvariantChecker(subject.invariants(), (node) => {
      return this.simulation.recovered(node);
    });
    this.simulation = new Simulation<Vocabulary, Process<Vocabulary>>({
      ...this.plan?.conditions,
      seed: run.seed,
      nodes: this.cluster.nodes,
      create: (node, release) => this.cluster.create(node, release),
      ...(subject.placeholderOf && { substitute: (record: unknown) => subject.placeholderOf!(record) }),
      ...this.layerAbove(),
      ...(subject.messages && { messages: subject.messages }),
      acceptsOldCopies: this.cluster.acceptsOldCopies ?? false,
      down: true,
      choices: this.choices(),
      observer: this.observer(),
      freeze: options.freeze ?? false,
    });
    this.view.simulation = this.simulation;
    options.spectator?.opened?.(this.simulation);
    if (this.plan !== undefined) {
      const { thinkMs } = this.plan;
      if (thinkMs !== undefined) this.clients = new Clients(thinkMs);
      const clients = this.clients === undefined ? [] : [this.clients];
      const { nodes, tolerates } = this.cluster;
      const atlas = new FaultAtlas(nodes, tolerates.lost, new Random(run.seed).fork(22));
      for (const [i, nemesis] of [...clients, ...this.plan.nemeses].entries()) {
        const own = new Random(run.seed).fork(30 + i);
        const act = (action: Action): void => this.act(action);
        const nemesisView = new RunNemesisView(this.cluster, this.simulation, this.workload, own, atlas, act);
        this.actors.push({ at: i === 0 ? 1 : own.below(500), nemesis, nemesisView });
      }
    }
  }

  toTheEnd(): Outcome {
    const { options } = this;
    this.advanceTo(this.run.until ?? this.plan?.untilMs ?? Infinity);
    try {
      if (this.finding === undefined) this.workload.ended?.();
    } catch (error) {
      this.stopped(error);
    }
    const entries = this.decisionLog?.entries ?? [];
    return {
      finding: this.finding,
      steps: this.simulation.steps,
      atMs: this.simulation.now,
      asked: this.asked,
      served: this.served,
      marks: this.view.marks,
      decisions: decisionsOf(entries),
      entries,
      history: options.history === true ? this.workload.history?.() : undefined,
    };
  }

  /**
   * Simulates all events up to and including the time `ms`, unless the run ends earlier. Returns the violation, if
   * there is one.
   */
  advanceTo(ms: number): Finding | undefined {
    try {
      if (!this.isStarted) for (const node of this.cluster.nodes) this.simulation.start(node);
      this.loop(this.simulation, ms, this.options.budget ?? budgetOf(this.run));
    } catch (error) {
      this.stopped(error);
    }
    this.isStarted = true;
    return this.finding;
  }

  /**
   * Replaces the list of actions while the simulation is running. The new list may differ from the old one only in the
   * future.
   */
  revise(interventions: readonly Intervention[]): void {
    this.listed = checked(interventions, this.cluster.nodes);
  }

  private loop(simulation: AnySimulation, end: number, budget: number): void {
    const safetyMs = this.plan?.safetyMs ?? Infinity;
    const { agenda } = this.view;
    let external = this.nextExternal(safetyMs);
    while (this.finding === undefined && !this.converged) {
      const internal = simulation.nextTime;
      const time = Math.min(internal, external, agenda.nextTime);
      if (time > end || time === Infinity) {
        if (end < Infinity) simulation.passTo(end);
        return;
      }
      if (external === time) {
        simulation.passTo(external);
        this.actAt(simulation, external, safetyMs);
        external = this.nextExternal(safetyMs);
      } else if (agenda.nextTime === time) {
        simulation.passTo(time);
        agenda.runNext();
      } else simulation.step();
      if (Math.max(simulation.steps, agenda.done) > budget) {
        this.found("livelock", `still busy after ${simulation.steps} steps`);
      }
      this.checkRecording();
    }
  }

  /** Throws if the run has recorded too many decisions or client operations, since both lists grow with its length. */
  private checkRecording(): void {
    const { recordedMost = RECORDED, history } = this.options;
    const entries = this.decisionLog?.entries.length ?? 0;
    const most = Math.max(entries, history === true ? this.asked : 0);
    if (most <= recordedMost) return;
    const what = entries > recordedMost ? "answers and actions" : "operations";
    const { now } = this.simulation;
    throw new RunError(
      `more than ${recordedMost} ${what} to record, at ${now} ms; end the run earlier, with until=${now}`,
    );
  }

  // Actions from outside the nodes, such as faults and client requests.

  private nextExternal(safetyMs: number): number {
    let next = Math.min(this.listed[this.nextListed]?.at ?? Infinity, this.nextProbe);
    for (const { at } of this.actors) next = Math.min(next, at);
    return this.core === undefined ? Math.min(next, safetyMs) : next;
  }

  private actAt(simulation: AnySimulation, now: number, safetyMs: number): void {
    for (; this.listed[this.nextListed]?.at === now; this.nextListed++) {
      this.act(this.listed[this.nextListed]!.action);
    }
    if (now === safetyMs && this.core === undefined) this.act(this.calmAction(simulation));
    for (const actor of this.actors) {
      if (actor.at === now) actor.at = now + actor.nemesis.act(actor.nemesisView);
    }
    this.expire(now);
    if (now === this.nextProbe) this.probe(simulation, now);
  }

  private act(action: Action): void {
    const simulation = this.simulation;
    if (this.finding !== undefined) return;
    if (action.type === "corrupt") this.corrupted = true;
    this.decisionLog?.act(simulation.now, action);
    this.options.spectator?.acted?.(action);
    if (action.type === "ask") {
      this.firstProbe = Math.max(this.firstProbe, action.op + 1);
      return this.ask(action.node, action.op, action.words);
    }
    if (action.type !== "calm") return perform(simulation, action);
    // A Byzantine member may keep the cluster from making progress, so do not require it to recover. Such a run fails
    // only if a correct node crashes.
    if (simulation.hostile.exist) {
      this.converged = true;
      return;
    }
    this.actors = [];
    this.core = action.core;
    this.calmUntil = simulation.now + this.cluster.recoveryMs;
    this.nextProbe = simulation.now + PROBE_MS;
    endFaults(simulation, action.core, action.outside);
  }

  /**
   * Creates the action that ends the faults. It picks a random subset of the nodes, the "core", which must then
   * converge. The core is often as small as the protocol allows, and never includes a node that has failed permanently.
   */
  private calmAction(simulation: AnySimulation): Action {
    const random = new Random(this.run.seed).fork(21);
    const { nodes, tolerates } = this.cluster;
    const left = nodes.filter((node) => {
      return !simulation.disk(node).damaged && !simulation.copies.isRestored(node);
    });
    const spared = random.chance(1, 3) || this.corrupted ? 0 : tolerates.lost;
    const size = nodes.length - spared;
    while (left.length > size) left.splice(random.below(left.length), 1);
    const outside = (["down", "cut", "deaf", "mute"] satisfies Outside[])[random.below(4)]!;
    return { type: "calm", outside, core: left };
  }

  /**
   * Called periodically after the faults have ended. Checks whether the nodes that must recover (the "core") have
   * converged and served an operation. If not, it sends them another operation.
   */
  private probe(simulation: AnySimulation, now: number): void {
    const core = this.core!;
    const missing = this.workload.missing(core);
    if (missing === undefined && this.servedInCalm) {
      this.converged = true;
      return;
    }
    if (now >= this.calmUntil) {
      const text = missing ?? "no operation succeeded";
      return this.found("liveness", `${this.cluster.recoveryMs} ms after the last fault: ${text}`);
    }
    const node = core[this.probes % core.length]!;
    if (simulation.isUp(node)) this.ask(node, this.firstProbe + this.probes);
    this.probes++;
    this.nextProbe = now + PROBE_MS;
  }

  // Clients.

  private ask(node: NodeId, op: number, words?: readonly string[]): void {
    const simulation = this.simulation;
    if (!simulation.isUp(node)) return;
    const request = this.workload.ask(op, randomOf(this.run.seed, op), node, words);
    this.asked++;
    if (request === undefined) return;
    const id = simulation.request(node, request);
    this.options.spectator?.asked?.(node, id, request);
    this.waiting.set(id, { op, deadline: simulation.now + DEADLINE_MS });
  }

  private processResponses(): void {
    const { answers } = this;
    this.answers = [];
    for (const { op, response } of answers) this.settle(this.workload.answered(op, response));
  }

  private settle(settled: Settled): void {
    switch (settled.type) {
      case "served":
        this.served++;
        if (this.core !== undefined) this.servedInCalm = true;
        return;
      case "refused":
        return this.clients?.redirect(settled.elsewhere);
      case "broken":
        return this.broken(settled.broken);
    }
  }

  private expire(now: number): void {
    for (const [request, { op, deadline }] of this.waiting) {
      if (deadline > now) return;
      this.waiting.delete(request);
      this.workload.abandoned?.(op);
    }
  }

  // Events.

  private broken(broken: Broken | undefined): void {
    if (broken !== undefined) this.found(broken.invariant, broken.text);
  }

  private found(invariant: string, text: string): void {
    const { now: atMs, steps: step } = this.simulation;
    this.finding ??= { invariant, text, atMs, step };
  }

  /** Turns an error that a process threw, from a failed assertion or another bug, into a finding. */
  private stopped(error: unknown): void {
    if (error instanceof AsyncCallbackError) throw error;
    const node = this.simulation.failed ?? "a node";
    const text = messageOf(error);
    if (!(error instanceof InvariantViolation) && this.simulation.failed === undefined) throw error;
    const claim = /^((?:[a-z]+-)?[A-Z]+\d+): /.exec(text)?.[1] ?? "stops";
    this.found(claim, `${node} stops: ${text}`);
  }

  private choices(): Choices {
    const { nodes } = this.cluster;
    const { decisionLog, view } = this;
    const inner = this.answering();
    if (decisionLog === undefined) return inner;
    return new RecordingChoices(nodes, inner, (kind, on, value, isDefault) => {
      decisionLog.answer(view.now, kind, on, value, isDefault);
    });
  }

  private answering(): Choices {
    const { nodes } = this.cluster;
    const { seed, interventions } = this.run;
    const { past } = this.options;
    if (past !== undefined) {
      return new ListedChoices(nodes.length, new TimedAnswers(past, this.view));
    }
    const listed = interventions.filter((each) => each.type === "choice");
    const conditions = this.plan?.conditions;
    const seeded = conditions && this.choicesOf(new SeededChoices(seed, conditions));
    if (seeded !== undefined && listed.length === 0) return seeded;
    return new ListedChoices(nodes.length, new CountedAnswers(nodes, listed), seeded);
  }

  private choicesOf(seeded: SeededChoices): Choices {
    const { defaulted } = this.options;
    const { nodes } = this.cluster;
    return defaulted === undefined ? seeded : new DefaultedChoices(nodes.length, seeded, defaulted);
  }

  /** Returns the simulation option that lets the workload write checkpoints, if the workload supports them. */
  private layerAbove(): Pick<SimulationOptions<Vocabulary, Process<Vocabulary>>, "checkpoint"> {
    const { workload } = this;
    if (workload.checkpoint === undefined) return {};
    return { checkpoint: (node, process) => workload.checkpoint!(node, process) };
  }

  private observer(): Observer<Vocabulary, Process<Vocabulary>> {
    const { workload, options } = this;
    const stepped = (node: NodeId, process: Process<Vocabulary>): void => {
      if (this.simulation.hostile.exist) return;
      // Do not check invariants on a node whose disk was rolled back to an older copy, because the rollback itself may
      // violate them.
      const { copies } = this.simulation;
      if (!copies.isRestored(node)) this.broken(this.invariants.stepped(node, process));
      this.broken(workload.stepped(node, process));
      if (this.answers.length > 0) this.processResponses();
    };
    const answered = (_node: NodeId, request: RequestId, response: unknown): void => {
      const asked = this.waiting.get(request);
      if (asked === undefined) return; // The client has given up, or has already received a response.
      this.waiting.delete(request);
      this.answers.push({ op: asked.op, response });
    };
    const hooks = hooksOf(workload);
    const sent: Required<typeof hooks>["sent"] = (from, to, message, eager, delays) => {
      if (this.simulation.hostile.exist) return;
      if (!this.simulation.copies.isRestored(from)) this.broken(this.invariants.sent(from, message));
      hooks.sent?.(from, to, message, eager, delays);
    };
    const first: Observer<Vocabulary, Process<Vocabulary>> = { ...hooks, sent, stepped, answered };
    return options.spectator === undefined ? first : both(options.spectator, first);
  }
}
