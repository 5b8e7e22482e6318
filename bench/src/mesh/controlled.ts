/** A child process whose functions a benchmark calls through messages. */

import { type ChildProcess, fork } from "node:child_process";

type Functions<Commands> = Record<keyof Commands, (...args: never[]) => unknown>;

export class Controlled<Commands extends Functions<Commands>> {
  private readonly child: ChildProcess;
  private readonly calls: ((value: never) => void)[] = [];

  /** @param program - A module that calls {@link serveCalls}. */
  constructor(program: URL, args: readonly string[] = []) {
    this.child = fork(program, args);
    this.child.on("message", ({ id, value }: { id: number; value: never }) => this.calls[id]!(value));
  }

  get pid(): number {
    return this.child.pid!;
  }

  call<K extends keyof Commands>(name: K, ...args: Parameters<Commands[K]>): Promise<Awaited<ReturnType<Commands[K]>>> {
    return new Promise((resolve) => this.child.send({ id: this.calls.push(resolve) - 1, name, args }));
  }

  stop(): void {
    this.child.kill();
  }
}

/** Runs the parent's calls in this process, which ends with its parent. */
export function serveCalls<Commands extends Functions<Commands>>(commands: Commands): void {
  process.on("disconnect", () => process.exit());
  process.on("message", ({ id, name, args }: { id: number; name: keyof Commands; args: unknown[] }) => {
    const result: unknown = Reflect.apply(commands[name], undefined, args);
    void Promise.resolve(result).then((value) => process.send!({ id, value }));
  });
}
