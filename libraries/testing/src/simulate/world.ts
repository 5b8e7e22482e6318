/**
 * One run of a simulated test: the lab's simulator, and the loop that lets `async` code run inside it.
 *
 * The simulator's steps are synchronous, but the user's code continues in promise callbacks after its step has
 * returned. So after each step of a host, the loop yields to Node until all those callbacks have run. Virtual time
 * stands still meanwhile. The steps of cluster nodes use no promises, and run back to back.
 */

import timers from "node:timers";

import { type NodeId, type Process, Random, type Vocabulary } from "@quorate/kernel";
import { type Action, actionText, Agenda, perform, Simulation, type Spectator } from "@quorate/lab";

import type { HostClock } from "./host-clock.ts";
import { Latencies } from "./latencies.ts";
import { type AnyFormat, type Line, Trace } from "./recording.ts";

type AnyProcess = Process<Vocabulary>;
export type FaultAction = Parameters<typeof perform>[1];

/** A participant of the simulation: a cluster node, or a host with the user's code. */
export interface WorldNode {
  create(): AnyProcess;
  readonly format: AnyFormat;
  /** Receives the events of this node only. */
  readonly observer?: Pick<Spectator, "started" | "stopped" | "stepped" | "output" | "noted">;
  checkpoint?(process: AnyProcess): Iterable<unknown> | undefined;
  /** Whether the node's steps leave promise callbacks behind, which must run before the next step. */
  readonly isAsync?: boolean;
  /** Set for hosts only. */
  readonly clock?: HostClock;
  /** Set for hosts only. It says whether the simulator may inject this fault by itself now. */
  tolerates?(fault: "pause" | "crash" | "clock"): boolean;
}

/**
 * Marks an error as an unhandled rejection. `origin` holds the stack frames that created the promise, if they are
 * known.
 */
export interface Rejection {
  readonly origin: readonly string[];
}

/** How much of a run is recorded. Each level includes the one before it, and is slower. */
export type Detail = "nothing" | "timeline" | "trace";

/** The name of the host on which the test's own function runs. */
export const TEST = "test";

/** We keep the real function, because a test runner may replace the module's property with a fake later. */
const { setImmediate: realSetImmediate } = timers;
/**
 * How many immediates are queued at once. Node runs all pending promise callbacks after each immediate, even within one
 * turn of its event loop. So a batch of immediates lets many simulation steps share the system calls of one turn.
 */
const IMMEDIATES_PER_TURN = 32;
/** A run that takes this many steps within one virtual millisecond is in an endless loop. */
const MAX_STEPS_PER_MS = 100_000;

export class World {
  readonly seed: number;
  readonly simulation: Simulation<Vocabulary, AnyProcess>;
  readonly nodes: Map<NodeId, WorldNode> = new Map();
  readonly latencies: Latencies;
  /** Whether {@link note} records anything. */
  readonly isTraced: boolean;
  readonly timeline: Line[] = [];
  readonly trace: Trace | undefined;
  /** The first thing that went wrong. It is wrapped, because JavaScript can also throw `undefined`. */
  failure:
    | { readonly error: unknown; readonly node: NodeId | undefined; readonly rejection: Rejection | undefined }
    | undefined;
  isOver = false;
  /** The time at which the last fault so far ends. We cannot know that for a fault that the test has caused. */
  disturbedUntilMs = -1;
  /** The process id for the next start of a host. */
  nextPid = 1000;
  /** A hash of which process took a step at what time. Two runs with the same hash differ at most in their values. */
  schedule = 0;
  /** Each function releases data that a connection is holding back. */
  readonly heldBack: Set<() => void> = new Set();

  /** Returns the cluster's leader, if the test has a cluster and the cluster has a leader. */
  leader: () => NodeId | undefined = () => undefined;
  /** Called after each step in which a host has run the user's code. Steps are counted from the host's last start. */
  onHostStep: (host: NodeId, step: number) => void = () => {};
  /** The latest crash of each node that the test itself has asked for. */
  readonly testCrashes: Map<NodeId, FaultAction> = new Map();
  /** Called when the test itself crashes, starts, pauses or resumes a node. */
  onTestAction: (node: NodeId) => void = () => {};

  private readonly agenda = new Agenda();
  /**
   * The scheduled faults. They run before all other events of the same millisecond, so the order of events is the same
   * whether a fault was drawn at random during the run or replayed from a list.
   */
  private readonly faults = new Agenda();
  private readonly streams = new Map<string, Random>();
  /**
   * The network cuts that the test has made. They are kept apart from the simulator's random cuts, so that healing one
   * kind leaves the other in place.
   */
  private testCuts: FaultAction[] = [];
  private randomCuts: readonly FaultAction[] = [];
  /** The user's code that must run as soon as the current step has returned. See {@link runAfterStep}. */
  private due: (() => void) | undefined;
  private mustYield = false;
  /** The real work that must end before the next step. See {@link waitFor}. */
  private readonly awaited: Promise<unknown>[] = [];
  private stepping: NodeId | undefined;
  private stepsThisMs = 0;

  constructor(seed: number, detail: Detail) {
    this.seed = seed;
    this.isTraced = detail !== "nothing";
    this.latencies = new Latencies(seed);
    this.trace = detail === "trace" ? new Trace((node) => this.node(node).format) : undefined;
    this.simulation = new Simulation<Vocabulary, AnyProcess>({
      resumesInDueOrder: true,
      seed,
      nodes: [],
      choices: this.latencies,
      create: (node) => this.node(node).create(),
      checkpoint: (node, process) => this.node(node).checkpoint?.(process),
      observer: this.observer(),
    });
    this.trace?.of(TEST).opened(this.simulation);
  }

  get now(): number {
    return this.simulation.now;
  }

  /** Adds a node, which is down until it is started. */
  addNode(name: NodeId, node: WorldNode): void {
    if (this.nodes.has(name)) throw new TypeError(`the name ${name} is already taken by a host`);
    this.nodes.set(name, node);
    this.simulation.add(name);
  }

  /** @throws TypeError that lists the known names, if `name` is not among them. */
  node(name: NodeId): WorldNode {
    const node = this.nodes.get(name);
    if (node !== undefined) return node;
    const known = [...this.nodes.keys()].join(", ");
    throw new TypeError(`there is no host named ${name}; the hosts are: ${known}`);
  }

  /** Returns the random numbers for one purpose. Drawing from them does not change those of any other purpose. */
  random(concern: string): Random {
    let random = this.streams.get(concern);
    if (random === undefined) {
      let hash = 0;
      for (let i = 0; i < concern.length; i++) hash = (Math.imul(hash, 31) + concern.charCodeAt(i)) | 0;
      random = new Random(new Random(this.seed).next() * 2 ** 21 + (hash >>> 0));
      this.streams.set(concern, random);
    }
    return random;
  }

  /**
   * Runs a task outside of all nodes, before their events of the same millisecond. Returns a function that cancels it.
   */
  after(ms: number, task: () => void): () => void {
    return this.agenda.add(this.now + Math.max(0, Math.ceil(ms)), task);
  }

  /** Schedules a fault for the time `atMs`. Returns a function that cancels it. */
  inject(atMs: number, fault: () => void): () => void {
    return this.faults.add(atMs, fault);
  }

  /** Returns how long a packet that is sent now takes, or `undefined` if the link is cut. */
  transitMs(from: NodeId, to: NodeId): number | undefined {
    if (from === to) return 1;
    const opensAt = this.simulation.opensAt(from, to);
    if (opensAt === Infinity) return undefined;
    const { nodes } = this.simulation;
    const latencyMs = this.latencies.message(nodes.indexOf(from), nodes.indexOf(to));
    return Math.max(latencyMs, opensAt - this.now);
  }

  countStep(pid: number): void {
    this.schedule = (Math.imul(Math.imul(this.schedule, 31) + pid, 0x01000193) + this.now) | 0;
  }

  /** Ends the delay faults: no more messages are delayed, and those that are held back arrive soon. */
  endDelays(): void {
    this.latencies.stragglers.length = 0;
    this.simulation.hasten(this.latencies.longestMs);
    for (const release of this.heldBack) release();
  }

  /** Performs a fault or a repair that the test has asked for. */
  act(action: FaultAction): void {
    this.disturbedUntilMs = Infinity;
    if ("node" in action) this.onTestAction(action.node);
    if (action.type === "crash") this.testCrashes.set(action.node, action);
    if (action.type === "heal") this.testCuts = [];
    if (action.type === "sever" || action.type === "mend" || action.type === "partition") this.testCuts.push(action);
    this.perform(action);
    if (action.type === "heal") this.setRandomCuts(this.randomCuts);
  }

  /** Performs an action and records it. */
  perform(action: FaultAction): void {
    this.announce(action);
    perform(this.simulation, action);
  }

  /** Records an action without performing it. */
  announce(action: Action): void {
    if (!this.isTraced) return;
    this.timeline.push({ atMs: this.now, node: "", text: actionText(action), isFault: true });
    this.trace?.of(TEST).acted(action);
    this.stepping = undefined;
  }

  /** Replaces the cuts that the simulator has injected, and leaves those of the test in place. */
  setRandomCuts(cuts: readonly FaultAction[]): void {
    this.randomCuts = cuts;
    this.simulation.heal();
    for (const cut of [...this.testCuts, ...cuts]) perform(this.simulation, cut);
  }

  /**
   * Adds a line to the timeline. It also goes into the trace, unless it is about a message, which the trace has anyway.
   */
  note(node: NodeId, text: string, about?: "fault" | "message"): void {
    if (!this.isTraced || this.isOver) return;
    this.timeline.push({ atMs: this.now, node, text, isFault: about === "fault" });
    if (about !== "message") this.traceOn(node)?.noted(node, text);
  }

  /** Draws a message on a connection into the trace. Returns the function to call when it arrives. */
  traceMessage(from: NodeId, to: NodeId, text: string): () => void {
    // The message counts as lost for as long as it has no delay.
    const delays: number[] = [];
    this.traceOn(from)?.sent(from, to, text, true, delays);
    const { now: sentMs, steps: cause } = this.simulation;
    return () => {
      if (this.trace === undefined) return;
      delays.push(this.now - sentMs);
      this.simulation.steps++;
      this.stepping = to;
      this.trace.of(to).steps(to, "message", from, text, cause);
    };
  }

  /** Ends the run as a failure, unless it has already ended. */
  fail(error: unknown, node?: NodeId, rejection?: Rejection): void {
    if (!this.isOver) this.failure ??= { error, node, rejection };
  }

  /**
   * Lets a host run the user's code once the current step has returned. The code must not run within the step, because
   * it may crash or start nodes, which the simulator allows only between steps.
   */
  runAfterStep(task: () => void): void {
    this.due = task;
  }

  /** Takes no further step until some work in the real world has ended. */
  waitFor(work: Promise<unknown>): void {
    this.awaited.push(work.catch(() => {}));
  }

  /**
   * Runs the simulation until it fails or `isDone` returns true.
   * @param stuck - Creates the error for a run that has no more events, or none within `limitMs`.
   */
  run(isDone: () => boolean, limitMs: number, stuck: (isIdle: boolean) => Error): Promise<void> {
    return new Promise((resolve) => {
      let queued = 0;
      let isWaiting = false;
      let batch = 1;
      const refill = (): void => {
        batch = Math.min(batch + 1, IMMEDIATES_PER_TURN);
        for (; queued < batch; queued++) realSetImmediate(turn);
      };
      const resume = (): void => {
        isWaiting = false;
        // While the run waits for real I/O, the immediates that are already queued fire without doing any work. A run
        // that has waited will probably soon wait again, so we go back to queueing few of them.
        batch = 1;
        refill();
      };
      const turn = (): void => {
        queued--;
        if (this.isOver || isWaiting) return;
        if (this.awaited.length > 0) {
          isWaiting = true;
          return void Promise.all(this.awaited.splice(0)).then(resume);
        }
        if (this.failure !== undefined || isDone()) {
          this.isOver = true;
          return resolve();
        }
        try {
          this.advance(limitMs, stuck);
        } catch (error) {
          this.fail(error, this.simulation.failed);
        }
        if (queued === 0) refill();
      };
      refill();
    });
  }

  /** Takes steps until one of them may have left promise callbacks behind. */
  private advance(limitMs: number, stuck: (isIdle: boolean) => Error): void {
    const { simulation, faults } = this;
    for (this.mustYield = false; this.canContinue();) {
      const agenda = faults.nextTime <= this.agenda.nextTime ? faults : this.agenda;
      const time = Math.min(simulation.nextTime, agenda.nextTime);
      if (time > limitMs) throw stuck(time === Infinity);
      if (time > simulation.now) this.stepsThisMs = 0;
      if (++this.stepsThisMs > MAX_STEPS_PER_MS) {
        throw new Error(
          "Virtual time cannot advance, because a loop keeps calling setImmediate. Let it wait with setTimeout instead.",
        );
      }
      if (agenda.nextTime === time) {
        this.stepping = undefined;
        simulation.passTo(time);
        agenda.runNext();
      } else simulation.step();
    }
    const { due } = this;
    this.due = undefined;
    due?.();
  }

  private canContinue(): boolean {
    return this.due === undefined && !this.mustYield && this.failure === undefined;
  }

  /**
   * Returns the tracer for an effect of `node`. A promise can wake one host during another's step. The trace then gets
   * an extra event, so that the effect is shown on the right host.
   */
  private traceOn(node: NodeId): ReturnType<Trace["of"]> | undefined {
    const tracer = this.trace?.of(node);
    if (tracer === undefined || this.stepping === node) return tracer;
    this.stepping = node;
    tracer.steps(node, "idle", node, undefined, this.simulation.steps++);
    return tracer;
  }

  private observer(): Spectator {
    const { trace } = this;
    const untraced: Spectator = {
      started: (node, process) => this.node(node).observer?.started?.(node, process),
      stopped: (node, kept, lost) => {
        trace?.of(node).stopped(node, kept, lost);
        this.stepping = undefined;
        this.node(node).observer?.stopped?.(node, kept, lost);
      },
      output: (node, output) => {
        this.traceOn(node)?.output(node, output);
        this.node(node).observer?.output?.(node, output);
      },
      noted: (node, note) => {
        this.traceOn(node)?.noted(node, note);
        this.node(node).observer?.noted?.(node, note);
      },
      stepped: (name, process) => {
        const node = this.node(name);
        if (node.isAsync === true) this.mustYield = true;
        node.observer?.stepped?.(name, process);
        // A host's event stays open in the trace, because the user's code has yet to run and cause its effects.
        if (trace === undefined || node.tolerates !== undefined) return;
        trace.of(name).stepped(name, process);
        this.stepping = undefined;
      },
    };
    if (trace === undefined) return untraced;
    return {
      ...untraced,
      steps: (node, kind, from, payload, cause) => {
        this.stepping = node;
        trace.of(node).steps(node, kind, from, payload, cause);
      },
      sent: (from, ...rest) => this.traceOn(from)?.sent(from, ...rest),
      persisted: (node, record, position) => trace.of(node).persisted(node, record, position),
    };
  }
}
