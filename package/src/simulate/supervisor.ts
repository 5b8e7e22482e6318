/**
 * Restarts a program that has given up because of a fault, as systemd or Kubernetes would. Many correct programs exit if
 * they lose their database, or die if they cannot reach it at their start. Any other error fails the run.
 */

import { messageOf } from "@quorate/kernel";

import { type AppProcess, outside } from "./app-process.ts";
import { tcpOf } from "./tcp.ts";

/** How long after its exit a program is started again. */
const RESTART_MS = 1000;
/** The entry files that have listened on a port, in any run. */
const servers = new Set<string>();

export class Supervisor {
  private readonly process: AppProcess;
  private readonly file: string;
  private readonly onDone: () => void;
  private readonly startMs: number;
  private isLoaded = false;

  /** @param onDone - Called if the program exits with the code 0. */
  constructor(process: AppProcess, file: string, onDone: () => void) {
    this.process = process;
    this.file = file;
    this.onDone = onDone;
    this.startMs = process.world.now;
    process.tcp.onListening = () => servers.add(file);
  }

  /** A server has started when it listens, and any other program when its top-level code has ended. */
  get isStarting(): boolean {
    return this.process.tcp.ports.size === 0 && (!this.isLoaded || servers.has(this.file));
  }

  async watch(loading: Promise<void>): Promise<void> {
    await loading;
    this.isLoaded = true;
  }

  onSuccess(): void {
    if (!this.process.isAlive) return;
    this.stop("exits");
    this.onDone();
  }

  onFailure(error: unknown): void {
    const { world, name, tcp, isAlive } = this.process;
    if (!isAlive) return;
    // A fault can explain the failure only if the program has used the network, and has lived during that fault.
    if (!tcp.hasConnected || world.disturbedUntilMs < this.startMs) return world.fail(error, name);
    this.stop(`exits: ${messageOf(error)}`);
    world.after(RESTART_MS, () => {
      // The test may have restarted the host in the meantime.
      if (tcpOf(world, name) === tcp) world.perform({ type: "start", node: name });
    });
  }

  private stop(text: string): void {
    const { world, name } = this.process;
    world.note(name, text);
    outside(() => world.simulation.crash(name));
  }
}
