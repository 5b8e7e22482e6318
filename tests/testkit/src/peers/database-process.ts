/** A database server with its own data directory, for tests and benchmarks that kill and restart it. */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { until } from "../wait.ts";

/**
 * The user and group under which a server runs. Database servers refuse to run as root, so tests that run as root start
 * them as the user that the server's package created.
 */
interface Identity {
  readonly uid?: number;
  readonly gid?: number;
}

function identityOf(user: string): Identity {
  if (process.getuid?.() !== 0) return {};
  const id = (flag: string): number => {
    return Number(execFileSync("id", [flag, user], { encoding: "utf8" }));
  };
  return { uid: id("-u"), gid: id("-g") };
}

const running = new Set<DatabaseProcess>();
process.on("exit", () => {
  for (const each of running) each.signal("SIGKILL");
});

const START_MS = 120_000;
const EXIT_MS = 20_000;

export class DatabaseProcess {
  readonly directory: string;
  /** More environment variables for the programs. */
  readonly variables: Record<string, string> = {};
  private readonly identity: Identity;
  private child: ChildProcess | undefined;

  /** @param user - The user for the server if this process runs as root. */
  constructor(user: string) {
    this.identity = identityOf(user);
    this.directory = fs.mkdtempSync(path.join(os.tmpdir(), `quorate-${user}-`));
    const { uid, gid } = this.identity;
    if (uid !== undefined && gid !== undefined) fs.chownSync(this.directory, uid, gid);
  }

  /** Runs a program of the server's package and waits for its end. @throws Error with its output */
  run(program: string, args: readonly string[]): void {
    const options = {
      ...this.identity,
      cwd: this.directory,
      env: { ...process.env, ...this.variables },
      stdio: "pipe",
    } as const;
    execFileSync(program, args, options);
  }

  start(program: string, args: readonly string[]): void {
    const log = fs.openSync(path.join(this.directory, "server.log"), "a");
    const options = {
      ...this.identity,
      cwd: this.directory,
      env: { ...process.env, ...this.variables },
      stdio: ["ignore", log, log] as const,
    };
    this.child = spawn(program, args, { ...options, stdio: [...options.stdio] });
    fs.closeSync(log);
    running.add(this);
  }

  get pid(): number | undefined {
    return this.child?.pid;
  }

  get log(): string {
    return fs.readFileSync(path.join(this.directory, "server.log"), "utf8");
  }

  get isAlive(): boolean {
    const { child } = this;
    return child !== undefined && child.exitCode === null && child.signalCode === null;
  }

  /** Signals the server and its child processes, which may outlive it for a moment. Returns the ids of the children. */
  signal(signal: NodeJS.Signals): readonly number[] {
    const pid = this.child?.pid;
    if (pid === undefined || !this.isAlive) return [];
    const children = signal === "SIGKILL" ? childrenOf(pid) : [];
    for (const each of [pid, ...children]) send(each, signal);
    return children;
  }

  /** Sends the server a signal, and waits until all of its processes have exited. */
  async end(signal: NodeJS.Signals): Promise<void> {
    const { child } = this;
    if (child === undefined) return;
    const closed = new Promise<void>((resolve) => {
      if (this.isAlive) child.once("exit", () => resolve());
      else resolve();
    });
    const children = this.signal(signal);
    const deadline = performance.now() + EXIT_MS;
    await closed;
    while (children.some((pid) => send(pid, 0)) && performance.now() < deadline) await pause(5);
    running.delete(this);
  }

  /** Kills the server and removes its data. */
  async remove(): Promise<void> {
    await this.end("SIGKILL");
    fs.rmSync(this.directory, { recursive: true, force: true });
  }

  /**
   * Waits until the server is ready, by retrying `attempt` until it succeeds.
   *
   * @throws Error with the server's log if it has exited, or after two minutes
   */
  async serving(attempt: () => Promise<void>): Promise<void> {
    const ended = () => (this.isAlive ? undefined : `it has ended:\n${this.log}`);
    await until("the server serves", () => attempt().then(() => true), START_MS, ended);
  }
}

function childrenOf(pid: number): readonly number[] {
  try {
    const list = execFileSync("ps", ["-o", "pid=", "--ppid", String(pid)], { encoding: "utf8" });
    return list.trim().split(/\s+/).filter(Boolean).map(Number);
  } catch {
    // `ps` fails if there are no children.
    return [];
  }
}

/** Sends a signal to a process, and returns whether the process exists. */
function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
