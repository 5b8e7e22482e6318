/**
 * The user's code on a simulated host, from one start until its crash. To the simulator it is an ordinary process with
 * timers and messages.
 *
 * All hosts share one JavaScript thread and one set of globals. `AsyncLocalStorage` tells us which host's code is
 * running, also after an `await`, so that a call of `setTimeout` or `Math.random` goes to the right host.
 */

import { AsyncLocalStorage } from "node:async_hooks";

import type { Context, NodeId, Process, Random, Vocabulary } from "@quorate/kernel";

import type { HostClock } from "./host-clock.ts";
import { Tcp } from "./tcp.ts";
import type { Rejection, World } from "./world.ts";

export const running: AsyncLocalStorage<AppProcess | undefined> = new AsyncLocalStorage();

/** Returns the host process whose code is running, or `undefined` outside of a simulation. */
export function currentProcess(): AppProcess | undefined {
  return running.getStore();
}

/** Runs a task that belongs to no host, and therefore sees the real clock and the real timers. */
export function outside<Result>(task: () => Result): Result {
  return running.run(undefined, task);
}

/** Switches off the tracking of hosts until the next simulation, because it slows down every promise. */
export function stopTracking(): void {
  running.disable();
}

interface Task {
  readonly run: () => void;
  readonly label: string | undefined;
  readonly isCancelled: (() => boolean) | undefined;
}

let lastId = 0;

export class AppProcess implements Process<Vocabulary> {
  readonly name: NodeId;
  readonly world: World;
  readonly clock: HostClock;
  readonly pid: number;
  /** Unlike `pid`, this number is not used again in other runs. */
  readonly id: number = ++lastId;
  readonly tcp: Tcp;
  /** The process's own `process.env`, if it has one. */
  env: NodeJS.ProcessEnv | undefined;
  /** Decides what follows the end of a process that was started from an entry file. See `supervisor.ts`. */
  supervisor: { onError(error: unknown, rejection?: Rejection): void; exit(code: unknown): never } | undefined;
  /** If this is set, it takes the unhandled rejections, which then do not fail the run. */
  onRejection: ((error: unknown) => void) | undefined;
  /** The reading of the host's monotonic clock when this process started. */
  readonly startMs: number;
  /** The host's date at that time. */
  readonly startWallMs: number;
  isAlive = true;
  /** Handles a message from another host. */
  receive: (from: NodeId, message: unknown) => void = () => {};

  /**
   * A protocol must not keep its context between steps (K1). We can, because the simulator passes the same context to
   * every step of a node.
   */
  private ctx!: Context<Vocabulary>;
  private readonly tasks = new Map<string, Task>();
  private readonly crashListeners = new Set<() => void>();
  private readonly begin: () => void;
  private count = 0;
  private steps = 0;

  /** @param begin - Called once the process has started, and can schedule tasks. */
  constructor(name: NodeId, world: World, clock: HostClock, begin: () => void) {
    this.begin = begin;
    this.name = name;
    this.world = world;
    this.clock = clock;
    this.pid = world.nextPid++;
    this.startMs = clock.monotonicMs;
    this.startWallMs = clock.wallMs;
    this.tcp = new Tcp(this);
  }

  /** Returns this host's random numbers for one purpose. They continue across restarts, so that ids do not repeat. */
  random(purpose: string): Random {
    return this.world.random(`${purpose} ${this.name}`);
  }

  onStart(ctx: Context<Vocabulary>): void {
    this.ctx = ctx;
    this.begin();
  }

  onMessage(_ctx: Context<Vocabulary>, from: NodeId, message: unknown): void {
    this.step(() => this.receive(from, message));
  }

  onTimer(_ctx: Context<Vocabulary>, timer: string): void {
    const { run, label, isCancelled } = this.tasks.get(timer)!;
    this.tasks.delete(timer);
    if (isCancelled?.() === true) return;
    if (label !== undefined) this.world.note(this.name, label);
    this.step(run);
  }

  /**
   * Runs a task on this host after `ms` milliseconds. The task waits while the host is paused, and never runs after a
   * crash. Returns a function that cancels it.
   * @param label - A line for the timeline.
   * @param isCancelled - Called when the task is due; if it returns true, the task is skipped. This is for Node's
   *   timers, which the user's code clears without telling us.
   */
  after(ms: number, run: () => void, label?: string, isCancelled?: () => boolean): () => void {
    if (!this.isAlive) return () => {};
    const timer = `#${++this.count}`;
    this.tasks.set(timer, { run, label, isCancelled });
    this.ctx.setTimer(timer, Math.max(0, Math.ceil(ms)));
    return () => {
      if (this.tasks.delete(timer)) this.ctx.cancelTimer(timer);
    };
  }

  /** Like {@link after}, but for the user's timers, which follow the host's own clock. */
  setTimer(ms: number, run: () => void, isCancelled?: () => boolean): () => void {
    const { clock } = this;
    const dueMs = clock.monotonicMs + ms;
    // The clock may slow down while the timer waits, and a timer must never fire early.
    const arm = (): (() => void) => this.after(clock.msUntil(dueMs), fire, undefined, isCancelled);
    const fire = (): void => {
      if (clock.monotonicMs < dueMs) cancel = arm();
      else run();
    };
    let cancel = arm();
    return () => cancel();
  }

  send(to: NodeId, message: unknown): void {
    if (this.isAlive) this.ctx.sendEagerly(to, message);
  }

  /**
   * Registers a listener for the crash of this host, which is also called at the end of the run. Returns a function
   * that removes it.
   */
  onCrash(listener: () => void): () => void {
    this.crashListeners.add(listener);
    return () => void this.crashListeners.delete(listener);
  }

  /** Fails the run with an error of this host. Errors after a crash are ignored, since a dead process has none. */
  fail(error: unknown, rejection?: Rejection): void {
    if (!this.isAlive) return;
    if (rejection !== undefined && this.onRejection !== undefined) this.onRejection(error);
    else if (this.supervisor === undefined) this.world.fail(error, this.name, rejection);
    else this.supervisor.onError(error, rejection);
  }

  stop(): void {
    if (!this.isAlive) return;
    this.isAlive = false;
    this.tasks.clear();
    for (const listener of this.crashListeners) outside(listener);
    // Node never frees an ES module, and each one refers to the process that loaded it. So a dead process must hold
    // little.
    this.crashListeners.clear();
  }

  private step(task: () => void): void {
    this.world.runAfterStep(() => {
      this.world.countStep(this.pid);
      try {
        running.run(this, task);
      } catch (error) {
        this.fail(error);
      }
      this.world.onHostStep(this.name, ++this.steps);
    });
  }
}
