/** `quorate lock run` and `quorate elect`: a command that runs only while this process holds a lock. */

import { hasCode, pause, QuorateError } from "@quorate/calls";
import { processName } from "@quorate/client";

import type { ClientFlags } from "../cluster/target.ts";
import { CliError, EXIT, type ExitStatus, usage } from "../errors.ts";
import { shown } from "../terminal/printable.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { findInherited } from "./inherited.ts";
import { Job } from "./job.ts";
import type { Held, LockClient } from "./lock-client.ts";
import { findLock, lockClient, type NamedLock, sequencerOf, statusOf } from "./named-lock.ts";

/** Flags of the commands that hold a lock. `delay`, `ttl` and `wait` are in seconds. */
export interface HoldFlags extends ClientFlags {
  readonly delay: number;
  readonly ttl?: number;
  readonly wait?: number;
  readonly try?: boolean;
  readonly shared?: boolean;
  readonly value?: string;
  readonly leaveBackground?: boolean;
}

/**
 * Upper limit on the time from SIGTERM to SIGKILL when a command has lost its lock. Below this limit, the command gets
 * half of the lock-delay (`--delay`).
 */
const KILL_MS = 5000;
const RETRY_MS = 200;
/**
 * Signals that stop the job. We handle them only once the wait for the lock begins, because until then it is fine to
 * just exit.
 */
const STOPPING = ["SIGINT", "SIGTERM"] as const;
const PASSED = ["SIGHUP", "SIGUSR1", "SIGUSR2"] as const;

/** Runs a command under a lock, and resolves to its exit status. */
export async function run(
  name: string,
  command: readonly string[],
  flags: HoldFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  const lock = await findLock(name, flags);
  // Pass no value to Chubby, where it would overwrite the contents of the lock's file.
  const value = lock.protocol === "chubby" ? "" : processName();
  return new Candidate(lock, command, { ...flags, value }, terminal).run(false);
}

/**
 * Runs a command whenever this process becomes the leader, until the command exits by itself. Without a command, prints
 * the current leader.
 */
export async function elect(
  name: string,
  command: readonly string[],
  flags: HoldFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  const lock = await findLock(name, flags);
  if (command.length > 0) {
    const value = flags.value ?? processName();
    return new Candidate(lock, command, { ...flags, value }, terminal).run(true);
  }
  const leader = (await statusOf(lock))?.holders[0];
  if (leader === undefined) terminal.warn(`quorate: ${lock.name} has no leader`);
  else terminal.write(shown(`${leader.value}\n`, terminal));
  return leader === undefined ? EXIT.failed : EXIT.fine;
}

class Candidate {
  private readonly lock: NamedLock;
  private readonly command: readonly string[];
  private readonly flags: HoldFlags;
  private readonly terminal: Terminal;
  /** Aborted to stop waiting for the lock. */
  private readonly stopping = new AbortController();
  private readonly inherited = findInherited();
  /** The most recent run of the command. */
  private job: Job | undefined;

  constructor(lock: NamedLock, command: readonly string[], flags: HoldFlags, terminal: Terminal) {
    if (lock.protocol === "chubby" && flags.ttl !== undefined) {
      throw usage("--ttl cannot be used with Chubby, whose master chooses the lease time of sessions");
    }
    this.lock = lock;
    this.command = command;
    this.flags = flags;
    this.terminal = terminal;
  }

  /** @param repeats - Whether the command runs again after a loss of the lock. */
  async run(repeats: boolean): Promise<ExitStatus> {
    const { wait } = this.flags;
    const client = lockClient(this.lock);
    const timer = wait && setTimeout(() => this.giveUp(`after ${wait} s`), 1000 * wait);
    for (const signal of PASSED) process.on(signal, this.onSignal);
    try {
      // Contact the cluster once with a timeout, so that a wrong address is reported. After that, we wait out outages
      // of any length.
      await statusOf(this.lock).catch((error: unknown) => {
        if (!hasCode(error, "refused")) throw error;
      });
      for (const signal of STOPPING) process.on(signal, this.onSignal);
      return await this.compete(client, repeats);
    } catch (error) {
      if (!(error instanceof QuorateError) || error.code === "refused") throw error;
      throw new CliError({ code: "transient", reason: error.summary });
    } finally {
      clearTimeout(timer);
      for (const signal of [...PASSED, ...STOPPING]) process.off(signal, this.onSignal);
      await client.close();
    }
  }

  private async compete(client: LockClient, repeats: boolean): Promise<ExitStatus> {
    const { delay, ttl, value = "", shared = false, try: ifFree = false } = this.flags;
    const { signal } = this.stopping;
    const options = { ttlMs: ttl && 1000 * ttl, lockDelayMs: 1000 * delay, value, shared, ifFree, signal };
    for (;;) {
      try {
        return await client.hold(this.lock.name, (held) => this.hold(held), options);
      } catch (error) {
        if (hasCode(error, "cancelled")) throw signal.reason;
        if (!hasCode(error, "lost", "unavailable")) throw error;
        if (this.job !== undefined && !repeats) return EXIT.lockLost;
        if (ifFree) throw error;
      }
      await pause(RETRY_MS, { signal });
    }
  }

  /** Runs the command while the lock is held, and terminates it if the lock is lost. */
  private async hold({ token, signal }: Held): Promise<ExitStatus> {
    const { shared = false, delay, leaveBackground = false } = this.flags;
    const sequencer = sequencerOf(this.lock, shared, token);
    const report = (text: string): void => this.terminal.warn(`quorate: ${text}`);
    const killMs = Math.min(KILL_MS, 500 * delay);
    const env = { QUORATE_SEQUENCER: sequencer };
    const job = new Job({ env, inherited: this.inherited, killMs, leaveBackground, report });
    this.job = job;
    const onLoss = (): void => {
      job.end();
      report(`the lock ${sequencer} is lost`);
    };
    signal.addEventListener("abort", onLoss, { once: true });
    try {
      // The cast lets us pass on the command's exit status, even if it is not one of ours.
      return (await job.run(this.command)) as ExitStatus;
    } finally {
      signal.removeEventListener("abort", onLoss);
    }
  }

  private readonly onSignal = (signal: NodeJS.Signals): void => {
    const isForCommand = signal === "SIGHUP" ? this.inherited.ignoresHangup : signal.startsWith("SIGUSR");
    if (isForCommand) return this.job?.forward(signal);
    this.giveUp(`at ${signal}`);
    this.job?.stop(signal === "SIGINT" ? signal : "SIGTERM");
  };

  private giveUp(when: string): void {
    this.stopping.abort(new QuorateError("busy", `stopped waiting for ${this.lock.name} ${when}`));
  }
}
