/** Child processes, run to their end or controlled through their input, output and signals. */

import { type ChildProcess, spawn, type SpawnOptions } from "node:child_process";

import { type Attempt, DEADLINE_MS, until, within } from "./wait.ts";

export interface Ran {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Environment variables for a program. The value undefined removes an inherited variable. */
export type Variables = Readonly<Record<string, string | undefined>>;

/** Flags with their values; undefined omits one. */
export type Flags = Readonly<Record<string, string | undefined>>;

export type ProgramOptions = Pick<SpawnOptions, "cwd" | "stdio">;

/**
 * Environment variables that children do not inherit. A node would read `QUORATE_*` as its settings, and
 * `NODE_TEST_CONTEXT` would make Node report to the test runner.
 */
const NOT_INHERITED = /^(QUORATE_|NODE_TEST_CONTEXT)/;

/** Running programs. All are killed when this process ends. */
const running = new Set<Program>();
process.on("exit", () => {
  for (const each of running) each.kill();
});

/** A running program, with its output so far. */
export class Program {
  stdout = "";
  stderr = "";
  readonly child: ChildProcess;
  /** The exit status, or null after a signal. Rejects if the program is not installed. */
  readonly exited: Promise<number | null>;

  constructor(program: string, args: readonly string[], variables: Variables = {}, options: ProgramOptions = {}) {
    const inherited = Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name));
    const env = { ...Object.fromEntries(inherited), ETCDCTL_API: "3", ...variables };
    const child = spawn(program, args, { ...options, env });
    this.child = child;
    running.add(this);
    child.stdout?.setEncoding("utf8").on("data", (text: string) => (this.stdout += text));
    child.stderr?.setEncoding("utf8").on("data", (text: string) => (this.stderr += text));
    // Ignore write errors, because the program may close its input before we have finished writing.
    child.stdin?.on("error", () => {});
    this.exited = new Promise<number | null>((resolve, reject) => {
      child.once("close", resolve);
      child.once("error", (cause) => {
        reject(new Error(`cannot run ${program}; "npm run peers" installs all peers`, { cause }));
      });
    }).finally(() => running.delete(this));
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  get isEnded(): boolean {
    return !running.has(this);
  }

  /** The complete lines of standard output. */
  get lines(): readonly string[] {
    return this.stdout.split("\n").slice(0, -1);
  }

  write(text: string): void {
    this.child.stdin!.write(text);
  }

  closeInput(): void {
    this.child.stdin!.end();
  }

  /** Waits for a condition like {@link until}, but fails as soon as the program has exited. */
  until<T>(what: string, attempt: Attempt<T>, deadlineMs?: number): Promise<T> {
    return until(what, attempt, deadlineMs, () => {
      if (!this.isEnded) return undefined;
      const { exitCode, signalCode } = this.child;
      return `the program ended with ${exitCode ?? signalCode}: ${this.stdout}${this.stderr}`;
    });
  }

  /** Waits until standard output matches. */
  prints(pattern: RegExp, deadlineMs?: number): Promise<RegExpExecArray> {
    const match = () => pattern.exec(this.stdout) ?? undefined;
    return this.until(`the program writes ${pattern}`, match, deadlineMs);
  }

  /** Waits for the program to exit by itself, and resolves to its exit status. */
  ended(deadlineMs?: number): Promise<number | null> {
    return within(`${this.child.spawnargs.join(" ")} ends`, this.exited, deadlineMs);
  }

  /** Sends `stdin` as the whole input, and waits for the end. */
  async complete(stdin: string | Uint8Array = "", deadlineMs?: number): Promise<Ran> {
    this.child.stdin!.end(stdin);
    const status = await this.ended(deadlineMs);
    return { status, stdout: this.stdout, stderr: this.stderr };
  }

  signal(name: NodeJS.Signals): void {
    this.child.kill(name);
  }

  /** Sends SIGSTOP: the process does nothing until it is resumed. */
  pause(): void {
    this.signal("SIGSTOP");
  }

  resume(): void {
    this.signal("SIGCONT");
  }

  /** Sends SIGKILL. */
  kill(): void {
    this.signal("SIGKILL");
  }

  /** Sends SIGKILL and waits for the end. */
  async killed(): Promise<void> {
    this.kill();
    await this.exited;
  }

  /** Sends SIGINT. Resolves to the exit status. */
  interrupt(): Promise<number | null> {
    this.signal("SIGINT");
    return this.ended();
  }

  /** Sends SIGTERM. Resolves to the exit status. */
  terminate(): Promise<number | null> {
    this.signal("SIGTERM");
    return this.ended();
  }
}

/** Runs a program to its end. */
export function run(
  program: string,
  args: readonly string[],
  stdin = "",
  deadlineMs: number = DEADLINE_MS,
  variables: Variables = {},
): Promise<Ran> {
  return new Program(program, args, variables).complete(stdin, deadlineMs);
}

export function argumentsOf(flags: Flags): readonly string[] {
  return Object.entries(flags).flatMap(([flag, value]) => {
    return value === undefined ? [] : [flag, value];
  });
}
