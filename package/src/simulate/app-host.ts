/** A simulated host with the user's function. Each start of the host runs the function anew in a fresh process. */

import { plainText } from "@quorate/kernel";

import { AppProcess, outside } from "./app-process.ts";
import { HostClock, jumpText } from "./host-clock.ts";
import { HttpServer } from "./http.ts";
import type { Host, Self } from "./interfaces.ts";
import { bodyText, type Envelope, Messaging } from "./messaging.ts";
import type { AnyFormat } from "./recording.ts";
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
  readonly main: (self: Self) => Result | Promise<Result>;
}

export class AppHost<Result> implements WorldNode {
  readonly format: AnyFormat = FORMAT;
  readonly observer: { stopped(): void } = { stopped: () => this.stop() };
  readonly handle: Host<Result>;
  readonly clock: HostClock;
  /** The HTTP server of the latest process, which may have crashed. */
  server!: HttpServer;
  /** Whether the function has returned since the host's last start. */
  hasReturned = false;
  /** How many steps the simulator had taken when this host was added. */
  readonly addedAtStep: number;
  private readonly world: World;
  private readonly definition: HostDefinition<Result>;
  private process: AppProcess | undefined;
  private messaging: Messaging | undefined;
  private resolve!: (result: Result) => void;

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
      done: new Promise((resolve) => (this.resolve = resolve)),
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
    this.server = new HttpServer(this.process);
    this.messaging = new Messaging(this.process);
    this.hasReturned = false;
    return this.process;
  }

  tolerates(fault: "pause" | "crash" | "clock"): boolean {
    if (this.definition.isReliable) return false;
    // A host that has finished its work is left alone, because a restart would do all of that work again.
    return fault !== "crash" || !this.hasReturned || this.isListening;
  }

  stop(): void {
    this.process?.stop();
  }

  private get isListening(): boolean {
    return this.messaging!.isListening || this.server.isListening;
  }

  private begin(): void {
    const { name, index, main } = this.definition;
    const [process, messaging, server] = [this.process!, this.messaging!, this.server];
    const run = async (): Promise<void> => {
      const result = await main(messaging.self(index, (handler) => server.listen(handler)));
      if (!process.isAlive) return;
      this.hasReturned = true;
      if (name !== TEST && !this.isListening) this.world.note(name, "returns");
      this.resolve(result);
    };
    const delayMs = name === TEST ? 0 : 1 + this.world.random("starts").below(START_SPREAD_MS);
    process.after(delayMs, () => void run().catch((error: unknown) => process.fail(error)));
  }
}
