/** A process of `quorate serve`, with functions to pause, stop and kill it. */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";

import { type Ran, run } from "./programs.ts";
import { DEADLINE_MS, within } from "./wait.ts";

export const COMMAND: string = path.join(
  path.dirname(createRequire(import.meta.url).resolve("@quorate/cli/package.json")),
  "bin/quorate.mjs",
);

/** Runs a `quorate` command to its end. */
export function quorate(...args: readonly string[]): Promise<Ran> {
  return run(process.execPath, [COMMAND, ...args]);
}

/** Exit status and signal of a process. */
export interface Ended {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface NodeProcessOptions {
  /** The `quorate` command; default: that of this checkout. */
  readonly program?: string;
  readonly arguments: readonly string[];
  /** File to which the output is appended. */
  readonly log: string;
}

/** What a node sends to its parent process. */
interface Serving {
  readonly type: string;
  readonly addresses: Readonly<Record<string, string>>;
}

/** Running nodes. All are killed when this process ends. */
const running = new Set<NodeProcess>();
process.on("exit", () => {
  for (const node of running) node.kill();
});

export class NodeProcess {
  readonly pid: number;
  readonly ended: Promise<Ended>;
  private readonly child: ChildProcess;
  private readonly serving: Promise<Serving>;
  /** Standard error so far. */
  private text = "";

  constructor({ program = COMMAND, arguments: args, log }: NodeProcessOptions) {
    const environment = Object.fromEntries(
      Object.entries(process.env).filter(
        ([name]) => !/^(QUORATE_|NODE_V8_COVERAGE|NODE_TEST_CONTEXT)/.test(name),
      ),
    );
    // The node stops when this IPC channel closes, so it does not outlive the test.
    this.child = spawn(process.execPath, [program, "serve", ...args], {
      stdio: ["ignore", "ignore", "pipe", "ipc"],
      env: environment,
    });
    this.pid = this.child.pid ?? 0;
    this.serving = new Promise((resolve) => {
      this.child.on("message", (message: Serving) => {
        if (message.type === "serving") resolve(message);
      });
    });
    const file = fs.createWriteStream(log, { flags: "a" });
    this.child.stderr!.on("data", (chunk: Buffer) => {
      this.text += chunk.toString();
      file.write(chunk);
    });
    running.add(this);
    this.ended = new Promise((resolve) => {
      this.child.once("close", (status, signal) => {
        running.delete(this);
        file.end(() => resolve({ status, signal }));
      });
    });
  }

  /** Messages for the operator: standard error without the JSON log lines. */
  get errorLines(): readonly string[] {
    return this.text.split("\n").filter((line) => line !== "" && !line.startsWith("{"));
  }

  get alive(): boolean {
    return running.has(this);
  }

  /** Sends SIGKILL, which is like a power failure for the process. */
  kill(): void {
    this.child.kill("SIGKILL");
  }

  async killed(): Promise<void> {
    this.kill();
    await this.ended;
  }

  /** Sends SIGTERM. */
  terminate(): Promise<Ended> {
    this.child.kill("SIGTERM");
    return this.end();
  }

  /** Waits until the process has ended by itself. */
  end(deadlineMs: number = DEADLINE_MS): Promise<Ended> {
    return within(`process ${this.pid} ends`, this.ended, deadlineMs);
  }

  /** Sends SIGHUP: the node reads its certificates again. */
  hangUp(): void {
    this.child.kill("SIGHUP");
  }

  /** Waits until the node serves. Resolves to the address of a port, by the port's name. */
  async serves(port: string): Promise<string> {
    const { addresses } = await within(`process ${this.pid} serves`, this.serving);
    return addresses[port] ?? assert.fail(`no port ${port}`);
  }

  /** Sends SIGSTOP: the process does nothing until it is resumed. */
  pause(): void {
    this.child.kill("SIGSTOP");
  }

  resume(): void {
    this.child.kill("SIGCONT");
  }
}
