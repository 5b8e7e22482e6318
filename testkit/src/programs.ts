/** Other programs that use a cluster, run to their end or controlled through their input and output. */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";

import { until, DEADLINE_MS } from "./wait.ts";

export interface Ran {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Whether a program can be run. */
export function installed(program: string, ...args: readonly string[]): boolean {
  return spawnSync(program, args, { stdio: "ignore" }).status === 0;
}

/** Variables of a program by name; undefined removes one. */
export type Variables = Readonly<Record<string, string | undefined>>;

const environment = { ...process.env, ETCDCTL_API: "3" };

/** Running programs. All are killed when this process ends. */
const talking = new Set<Conversation>();
process.on("exit", () => {
  for (const each of talking) each.kill();
});

/** Runs a program to its end. */
export async function run(
  program: string,
  args: readonly string[],
  stdin = "",
  deadlineMs: number = DEADLINE_MS,
  variables: Variables = {},
): Promise<Ran> {
  const conversation = new Conversation(program, args, variables);
  conversation.write(stdin);
  conversation.hangUp();
  const status = await conversation.ended(deadlineMs);
  return { status, stdout: conversation.stdout, stderr: conversation.stderr };
}

/** A running program, with its output so far. */
export class Conversation {
  stdout = "";
  stderr = "";
  private readonly child: ChildProcess;
  private status: number | null | undefined;

  /** @param more - Further variables of its environment. */
  constructor(program: string, args: readonly string[], more: Variables = {}) {
    this.child = spawn(program, args, { env: { ...environment, ...more } });
    talking.add(this);
    this.child.stdout!.on("data", (chunk: Buffer) => (this.stdout += chunk.toString()));
    this.child.stderr!.on("data", (chunk: Buffer) => (this.stderr += chunk.toString()));
    // The program may close its input first.
    this.child.stdin!.on("error", () => {});
    this.child.once("error", (error) => {
      this.stderr += error.message;
      this.finish(127);
    });
    this.child.once("close", (status) => this.finish(status));
  }

  get isEnded(): boolean {
    return this.status !== undefined;
  }

  write(text: string): void {
    this.child.stdin!.write(text);
  }

  hangUp(): void {
    this.child.stdin!.end();
  }

  /** Waits until the output matches. */
  prints(pattern: RegExp, deadlineMs?: number): Promise<RegExpExecArray> {
    return until(
      `the program writes ${pattern}`,
      () => {
        const match = pattern.exec(this.stdout);
        if (match !== null) return match;
        if (this.status !== undefined) {
          throw new Error(`it ended with ${this.status}: ${this.stdout}${this.stderr}`);
        }
        return undefined;
      },
      deadlineMs,
    );
  }

  /** The exit status, once the program has ended by itself. */
  async ended(deadlineMs?: number): Promise<number | null> {
    await until("the program ends", () => this.status !== undefined, deadlineMs);
    return this.status ?? null;
  }

  async interrupt(): Promise<void> {
    this.child.kill("SIGINT");
    await this.ended();
  }

  signal(name: NodeJS.Signals): void {
    this.child.kill(name);
  }

  /** Sends SIGSTOP: the process does nothing until it is resumed. */
  pause(): void {
    this.child.kill("SIGSTOP");
  }

  resume(): void {
    this.child.kill("SIGCONT");
  }

  kill(): void {
    this.child.kill("SIGKILL");
  }

  private finish(status: number | null): void {
    this.status ??= status;
    talking.delete(this);
  }
}
