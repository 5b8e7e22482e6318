/**
 * A set of named server processes that share a loopback address and a temporary directory. It is the base class of the
 * helpers that start Quorate, etcd and other servers for tests.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { ownAddress } from "./addresses.ts";
import { Program, type Variables } from "./programs.ts";
import type { Attempt } from "./wait.ts";

/** Timeout for a server's start. It is long enough for a Java server on a busy machine. */
const START_MS = 60_000;

export class Servers<Name extends string | number, Process extends Program = Program> {
  /** Whether the servers and their directory are gone, so that a load that a failed test has left behind can end. */
  isRemoved = false;
  readonly host: string;
  readonly directory: string = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
  private readonly processes = new Map<Name, Process>();

  constructor(host: string = ownAddress()) {
    this.host = host;
  }

  /** The servers' process ids, in the order in which the servers were first started. */
  get pids(): readonly number[] {
    return Array.from(this.processes.values(), ({ pid }) => pid);
  }

  /** The latest process of a server. */
  process(name: Name): Process {
    return this.processes.get(name) ?? assert.fail(`server ${name} was not started`);
  }

  dataDir(name: Name): string {
    return path.join(this.directory, `${name}`);
  }

  /** The output of all processes of a server so far. */
  log(name: Name): string {
    return fs.readFileSync(this.logFile(name), "utf8");
  }

  /** Kills a server with SIGKILL and waits for it to exit. Its data is kept. */
  kill(name: Name): Promise<void> {
    return this.process(name).killed();
  }

  async killAll(): Promise<void> {
    await Promise.all(Array.from(this.processes.values(), (process) => process.killed()));
  }

  /** Kills all servers and removes their data. */
  async stop(): Promise<void> {
    this.isRemoved = true;
    await this.killAll();
    fs.rmSync(this.directory, { recursive: true, force: true });
  }

  /** Copies the logs to a directory that is not removed, and returns its path. */
  keepLogs(): string {
    const kept = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-failed-"));
    for (const file of fs.readdirSync(this.directory)) {
      if (/\.(log|jsonl)$/.test(file)) {
        fs.copyFileSync(path.join(this.directory, file), path.join(kept, file));
      }
    }
    return kept;
  }

  protected logFile(name: Name): string {
    return `${this.dataDir(name)}.log`;
  }

  protected add(name: Name, process: Process): Process {
    const earlier = this.processes.get(name);
    if (earlier?.isEnded === false) {
      process.kill();
      assert.fail(`server ${name} runs already`);
    }
    this.processes.set(name, process);
    return process;
  }

  /** Starts a program in the temporary directory, and appends its output to the named server's log. */
  protected spawn(name: Name, command: readonly string[], variables: Variables = {}): Program {
    const log = fs.openSync(this.logFile(name), "a");
    try {
      const [program, ...args] = command;
      return new Program(program!, args, variables, { cwd: this.directory, stdio: ["ignore", log, log] });
    } finally {
      fs.closeSync(log);
    }
  }

  /** Waits for the first start of a server. If that fails, it stops all servers and throws an error with the log. */
  protected async started(name: Name, serves: Attempt<unknown>): Promise<void> {
    try {
      await this.process(name).until(`server ${name} serves`, serves, START_MS);
    } catch (cause) {
      const log = this.log(name).slice(-3000);
      await this.stop();
      throw new Error(`server ${name} has not started:\n${log}`, { cause });
    }
  }
}

/** Runs `body` and then stops the servers. Keeps their logs if it fails. */
export async function withServers<S extends Pick<Servers<string>, "stop" | "keepLogs">, T>(
  servers: S,
  body: (servers: S) => Promise<T>,
): Promise<T> {
  try {
    return await body(servers);
  } catch (error) {
    console.error(`the servers' logs are in ${servers.keepLogs()}`);
    throw error;
  } finally {
    await servers.stop();
  }
}
