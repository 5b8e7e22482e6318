/** A simulated host with the user's function or entry file. Each start of the host runs it anew in a fresh process. */

import { plainText } from "@quorate/kernel";

import { AppProcess, outside } from "./app-process.ts";
import { HostClock, jumpText } from "./host-clock.ts";
import type { Host, HostOptions, Self } from "./interfaces.ts";
import { bodyText, type Envelope, Messaging } from "./messaging.ts";
import { OwnModules } from "./modules.ts";
import type { AnyFormat } from "./recording.ts";
import { serve } from "./serve.ts";
import { crashWithRejection, Supervisor } from "./supervisor.ts";
import { TEST, type World, type WorldNode } from "./world.ts";

/**
 * A host's function starts after a random delay of up to this long, so that each seed starts the hosts in a different
 * order.
 */
const START_SPREAD_MS = 5;

const FORMAT: AnyFormat = {
  // The cast is safe because hosts send nothing but envelopes.
  message: (message) => `${(message as Envelope).type} ${bodyText(message as Envelope)}`,
  record: plainText,
  request: plainText,
  response: plainText,
  output: plainText,
  note: plainText,
  state: () => "",
};

export interface HostDefinition<Result> {
  readonly name: string;
  readonly index: number;
  readonly isReliable: boolean;
  /** The host's function, or the path of its entry file. */
  readonly main: ((self: Self) => Result | Promise<Result>) | string;
  readonly env?: HostOptions["env"];
  readonly ownPackages?: HostOptions["ownPackages"];
  readonly listens?: HostOptions["listens"];
  readonly unhandledRejections?: HostOptions["unhandledRejections"];
}

export class AppHost<Result> implements WorldNode {
  readonly format: AnyFormat = FORMAT;
  readonly observer: { stopped(): void } = { stopped: () => this.stop() };
  readonly handle: Host<Result>;
  readonly clock: HostClock;
  process!: AppProcess;
  /** Whether the function has returned since the host's last start. */
  hasReturned = false;
  /** How many steps the simulator had taken when this host was added. */
  addedAtStep: number;
  private readonly world: World;
  private readonly definition: HostDefinition<Result>;
  private messaging: Messaging | undefined;
  private readonly done = Promise.withResolvers<Result>();

  constructor(world: World, definition: HostDefinition<Result>) {
    this.world = world;
    this.definition = definition;
    this.clock = new HostClock(world);
    const { name } = definition;
    const act = (type: "pause" | "resume" | "crash" | "start") => (): void => {
      outside(() => world.act({ type, node: name }));
    };
    this.handle = {
      name,
      done: this.done.promise,
      pause: act("pause"),
      resume: act("resume"),
      crash: act("crash"),
      restart: () => {
        if (world.simulation.isUp(name)) act("crash")();
        act("start")();
      },
      jumpClock: (ms) => {
        if (!Number.isSafeInteger(ms)) throw new RangeError(`a clock jumps by whole milliseconds, not by ${ms}`);
        this.clock.testMs += ms;
        world.note(name, `its clock ${jumpText(ms)}`, "fault");
      },
    };
    world.addNode(name, this);
    world.simulation.start(name);
    this.addedAtStep = world.simulation.steps;
  }

  create(): AppProcess {
    this.process = new AppProcess(this.definition.name, this.world, this.clock, () => this.begin());
    this.messaging = new Messaging(this.process);
    this.hasReturned = false;
    return this.process;
  }

  tolerates(fault: "pause" | "crash" | "clock"): boolean {
    if (this.definition.isReliable) return false;
    // A host that has finished its work is left alone, because a restart would do all of that work again.
    return fault !== "crash" || !this.hasReturned || this.keepsRunning;
  }

  stop(): void {
    this.process.stop();
  }

  /**
   * Whether the host runs a program that ought to listen, because the test says so or a client has tried to connect.
   */
  get isServer(): boolean {
    const { main, listens } = this.definition;
    return typeof main === "string" && (listens ?? this.process.tcp.history.wasDialed);
  }

  /** Whether the host has work left after its function has returned. A program runs until it exits. */
  private get keepsRunning(): boolean {
    return typeof this.definition.main === "string" || this.messaging!.isListening || this.process.tcp.isListening;
  }

  private begin(): void {
    const { name, index, main, env, unhandledRejections } = this.definition;
    const [process, messaging] = [this.process, this.messaging!];
    if (env !== undefined || typeof main === "string")
      process.env = outside(() => ({ ...globalThis.process.env, ...env }));
    if (unhandledRejections === "crash") process.onRejection = (error) => crashWithRejection(process, error);
    const run = async (): Promise<void> => {
      const self = messaging.self(index, (handler) => serve(process, handler));
      // The cast is safe because a host with an entry file has no result.
      const result = await (typeof main === "string"
        ? (this.runProgram(process, main) as Promise<Result>)
        : main(self));
      if (!process.isAlive) return;
      this.hasReturned = true;
      if (name !== TEST && !this.keepsRunning) this.world.note(name, "returns");
      this.done.resolve(result);
    };
    const delayMs = name === TEST ? 0 : 1 + this.world.random("starts").below(START_SPREAD_MS);
    process.after(delayMs, () => void run().catch((error: unknown) => process.fail(error)));
  }

  private runProgram(process: AppProcess, file: string): Promise<void> {
    const modules = new OwnModules(file, this.definition.ownPackages ?? []);
    // The cast is safe because a host with an entry file has no result.
    const supervisor = new Supervisor(process, this.definition.listens === true, () =>
      this.done.resolve(undefined as Result),
    );
    process.supervisor = supervisor;
    return supervisor.watch(modules.load(process));
  }
}
