/** Runs the real command as processes, for tests. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { COMMAND } from "@quorate/testkit/node-process";
import { Program, type Ran, type Variables } from "@quorate/testkit/programs";

import { main } from "./main.ts";
import { painter } from "./terminal/terminal.ts";

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string | Uint8Array;
  /** Closes the reading end of standard output at once. */
  readonly unread?: boolean;
}

/** Timeout for a command. It is generous because commands such as `simulate` take a long time on a busy machine. */
const COMMAND_MS = 300_000;

/** Runs a command in a child process and waits for it to exit. */
export function run(args: readonly string[], options: RunOptions = {}): Promise<Ran> {
  const { env, input, unread = false } = options;
  const command = new Program(process.execPath, [COMMAND, ...args], env);
  if (unread) command.child.stdout!.destroy();
  return command.complete(input, COMMAND_MS);
}

/** Runs a command within this process, which is much faster. Not for commands that wait for signals. */
export async function ask(...args: readonly string[]): Promise<Ran> {
  let stdout = "";
  let stderr = "";
  const status = await main(args, {
    write: (text) => (stdout += typeof text === "string" ? text : Buffer.from(text).toString()),
    warn: (line) => (stderr += `${line}\n`),
    paint: painter(false),
    interactive: false,
  });
  return { status, stdout, stderr };
}

/** A command that keeps running, with the lines that it prints. It is stopped at the end of the test. */
export class Running extends Program {
  constructor(t: TestContext, args: readonly string[], env?: Variables) {
    super(process.execPath, [COMMAND, ...args], env, { stdio: ["ignore", "pipe", "pipe"] });
    // If the command ignores SIGTERM, `terminate` times out and the test fails. Kill the command then, because a
    // running child would keep the test's process from exiting.
    atEnd(t, () => this.terminate().finally(() => this.kill()));
  }

  /** Waits for an output line that satisfies `wanted`. The first `from` lines are skipped. */
  line(wanted: (line: string) => boolean, from: number = 0): Promise<string> {
    const found = () => this.lines.slice(from).find((line) => wanted(line));
    return this.until(`a line for ${wanted.toString()}`, found, COMMAND_MS);
  }

  /** Waits until `quorate etcd` logs a message that contains `text`, and returns that message. */
  logs(text: string): Promise<string> {
    const found = (): string | undefined => {
      const lines = this.stderr.split("\n").slice(0, -1);
      const line = lines.find((each) => each.startsWith("{") && each.includes(text));
      return line && (JSON.parse(line) as { msg: string }).msg;
    };
    return this.until(`it logs "${text}"`, found, COMMAND_MS);
  }

  /** Waits for the first event with this name for which `wanted` holds. */
  async event(
    name: string,
    wanted: (event: Readonly<Record<string, unknown>>) => boolean = () => true,
  ): Promise<Readonly<Record<string, unknown>>> {
    const line = await this.line((each) => {
      const event = JSON.parse(each) as Record<string, unknown>;
      return event["event"] === name && wanted(event);
    });
    return JSON.parse(line) as Record<string, unknown>;
  }
}

/** Whether a process exists. */
export function alive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** The address of a port in the line `n1 serves http HOST:PORT, peer …`. */
export function addressIn(line: string, port: string): string {
  const address = new RegExp(`\\b${port} (\\S+?)(,|$)`).exec(line)?.[1];
  return address ?? assert.fail(`no ${port} port in: ${line}`);
}
