/**
 * Restarts a program that has given up because of a fault, as systemd or Kubernetes would. Many correct programs exit
 * if they lose their database, or die if they cannot reach it at their start. Any other error fails the run.
 */

import { messageOf } from "@quorate/kernel";

import { type AppProcess, outside } from "./app-process.ts";
import { tcpOf } from "./tcp.ts";
import type { Rejection } from "./world.ts";

/** How long after its exit a program is started again. */
const RESTART_MS = 1000;

export class Supervisor {
  private readonly process: AppProcess;
  private readonly listens: boolean;
  private readonly onDone: () => void;
  private readonly startMs: number;
  private readonly exitCodeAtStart = globalThis.process.exitCode;
  private isLoaded = false;

  /**
   * @param listens - Whether the test has said that the program is a server.
   * @param onDone - Called if the program exits with the code 0.
   */
  constructor(process: AppProcess, listens: boolean, onDone: () => void) {
    this.process = process;
    this.listens = listens;
    this.onDone = onDone;
    this.startMs = process.world.now;
  }

  async watch(loading: Promise<void>): Promise<void> {
    await loading;
    this.isLoaded = true;
  }

  /**
   * Handles an uncaught error. A program is starting until it listens, or until its top-level code has ended if it is
   * no server.
   */
  onError(error: unknown, rejection?: Rejection): void {
    const { world, name, tcp } = this.process;
    if (tcp.ports.size === 0 && this.hasMetFault) {
      if (!this.isLoaded || this.listens) return restart(this.process, `exits: ${messageOf(error)}`);
      // An unhandled rejection gets its advice from the report.
      if (rejection === undefined)
        world.note(
          name,
          "fails. If it is a server that was still starting, pass { listens: true } to have it restarted.",
        );
    }
    world.fail(error, name, rejection);
  }

  /**
   * Ends the program as `process.exit` does. Nobody reports the error that this throws, because the process is dead.
   */
  exit(given: unknown): never {
    const { world, name, isAlive } = this.process;
    // Node does not let us replace `process.exitCode`, so a program sets that of the real process, and we set it back.
    const assigned = process.exitCode === this.exitCodeAtStart ? 0 : process.exitCode;
    process.exitCode = this.exitCodeAtStart;
    const code = Number(given ?? assigned ?? 0);
    const error = new Error(`the process exited with the code ${code}`);
    if (!isAlive) throw error;
    if (code === 0) {
      stop(this.process, "exits");
      this.onDone();
    } else if (this.hasMetFault) restart(this.process, `exits: ${messageOf(error)}`);
    else world.fail(error, name);
    throw error;
  }

  /** A fault can explain a failure only if the program has used the network, and has lived during that fault. */
  private get hasMetFault(): boolean {
    const { tcp, world } = this.process;
    return tcp.hasConnected && world.disturbedUntilMs >= this.startMs;
  }
}

/** Treats an unhandled rejection as a crash, for a host with `unhandledRejections: "crash"`. */
export function crashWithRejection(process: AppProcess, error: unknown): void {
  const { world } = process;
  // Like any other crash, this one excuses a program that gives up because it has lost this host.
  world.disturbedUntilMs = Math.max(world.disturbedUntilMs, world.now + RESTART_MS);
  restart(process, `crashes with an unhandled rejection: ${messageOf(error)}`, "fault");
}

function restart(process: AppProcess, text: string, about?: "fault"): void {
  const { world, name, tcp } = process;
  stop(process, text, about);
  const crash = world.testCrashes.get(name);
  world.after(RESTART_MS, () => {
    // In the meantime, the test may have restarted the host, or crashed it in order to keep it down.
    if (tcpOf(world, name) === tcp && world.testCrashes.get(name) === crash)
      world.perform({ type: "start", node: name });
  });
}

function stop({ world, name }: AppProcess, text: string, about?: "fault"): void {
  world.note(name, text, about);
  outside(() => world.simulation.crash(name));
}
