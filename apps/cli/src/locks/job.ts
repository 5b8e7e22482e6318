/**
 * A job is a command together with all processes that it starts. It stays in our process group and session, so it can
 * use the terminal.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import os from "node:os";

import { EXIT } from "../errors.ts";
import { Descendants, newTag, withTag } from "./descendants.ts";
import { type Inherited, underNohup } from "./inherited.ts";
import { startWatchdog } from "./watchdog.ts";
import { spawnOnWindows } from "./windows.ts";

export interface JobOptions {
  /** Extra environment variables for the command. */
  readonly env: Readonly<Record<string, string>>;
  readonly inherited: Inherited;
  /** Time from SIGTERM to SIGKILL when the job must end. */
  readonly killMs: number;
  /**
   * If true, the job is over as soon as the command exits, even if background processes remain. However, a job that was
   * told to stop always waits for all of its processes.
   */
  readonly leaveBackground: boolean;
  readonly report: (text: string) => void;
}

/**
 * When a command is told to stop and exits, its remaining children get this long before SIGKILL. Children can remain
 * because a shell exits on a signal without waiting for them.
 */
const ORPHAN_MS = 5000;

export class Job {
  private readonly options: JobOptions;
  private readonly tag = newTag();
  private readonly processes = new Descendants(this.tag);
  /** The command's own process, or undefined when it is not running. */
  private child: ChildProcess | undefined;
  private state: "running" | "stopping" | "ended" = "running";

  constructor(options: JobOptions) {
    this.options = options;
  }

  /**
   * Runs the command and waits for all of its processes to exit. Resolves to the command's exit status, as a shell
   * would report it.
   */
  async run(command: readonly string[]): Promise<number> {
    const { env, inherited, killMs, leaveBackground, report } = this.options;
    const [file = "", ...args] = inherited.ignoresHangup ? underNohup(command) : command;
    const watchdog = startWatchdog(this.tag, killMs);
    let status: number;
    try {
      this.child = withTag(this.tag, env, inherited.descriptors, (options) =>
        process.platform === "win32" ? spawnOnWindows(file, args, options) : spawn(file, args, options),
      );
      watchdog.watch(this.processes.add(this.child));
      const [code, signal] = (await once(this.child, "exit")) as [number | null, NodeJS.Signals];
      status = code ?? 128 + os.constants.signals[signal];
    } catch (error) {
      // The cast is safe because `spawn` fails only with errors.
      const { code, message } = error as NodeJS.ErrnoException;
      report(
        `cannot run ${file}: ${code === "ENOENT" ? "there is no such program; check its name and the PATH" : message}`,
      );
      status = EXIT.noProgram;
    }
    this.child = undefined;
    if (this.state === "stopping") this.processes.killAfter(ORPHAN_MS);
    if (this.state === "stopping" || !leaveBackground) {
      await this.processes.ended((pids) => {
        report(`waiting for the processes that the command left running: ${pids.join(", ")}`);
      });
    }
    this.state = "ended";
    watchdog.stop();
    return status;
  }

  /** Sends a signal to the command alone. */
  forward(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  /**
   * Signals all processes to stop. The command itself may take as long as it needs, but processes that outlive it are
   * killed after a grace period.
   */
  stop(signal: "SIGINT" | "SIGTERM"): void {
    if (this.state === "ended") return;
    this.state = "stopping";
    this.processes.signal(signal);
    if (this.child === undefined) this.processes.killAfter(ORPHAN_MS);
  }

  /** Sends SIGTERM to all processes, and SIGKILL after `killMs`. */
  end(): void {
    this.stop("SIGTERM");
    this.processes.killAfter(this.options.killMs);
  }
}
