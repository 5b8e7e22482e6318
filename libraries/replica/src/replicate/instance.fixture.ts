/** The caller, runner and machine of one instance, on a log and a network that the test controls. */

import { Caller } from "./caller.ts";
import { EditMachine } from "./edit-machine.ts";
import type { Request } from "./forwarding.ts";
import { type CheckedMachine, checkedMachine } from "./machine.ts";
import { Runner } from "./runner.ts";

const journal: CheckedMachine = checkedMachine({
  initial: [] as string[],
  apply: (lines, line: string) => lines.push(line),
});

export interface Entry {
  readonly json: string;
  readonly by: Instance;
  readonly resolve: (isAccepted: boolean) => void;
  readonly reject: (error: Error) => void;
}

export class Instance {
  readonly machine: EditMachine;
  readonly runner: Runner;
  readonly caller: Caller;
  /** Number of entries of the log that this instance has applied. */
  applied = 0;

  constructor(
    name: string,
    propose: (entry: Entry) => void,
    send: (request: Request) => void,
    machine: CheckedMachine = journal,
  ) {
    this.machine = new EditMachine((event) => {
      this.runner.onEvent(event);
      this.caller.wake();
    });
    this.runner = new Runner(machine, {
      self: name,
      logError: () => {},
      head: () => this.machine.head,
      propose: (json) => new Promise((resolve, reject) => propose({ json, by: this, resolve, reject })),
    });
    this.caller = new Caller(
      {
        receipt: () => this.machine.head.receipts.get(name),
        send: (request) => (send({ ...request, from: name, release: "" }), true),
      },
      Infinity,
    );
  }

  close(): void {
    this.caller.close();
    this.runner.migrator.close();
  }

  applyNext(log: readonly Entry[]): void {
    const entry = log[this.applied];
    if (entry === undefined) return;
    this.applied++;
    const isAccepted = this.machine.apply(entry.json);
    if (entry.by === this) entry.resolve(isAccepted);
  }

  async restoreFrom(other: Instance, log: readonly Entry[]): Promise<void> {
    if (other.applied <= this.applied) return;
    for (const { by, reject } of log.slice(this.applied, other.applied)) {
      if (by === this) reject(new Error("a snapshot has replaced the result"));
    }
    this.applied = other.applied;
    await this.machine.restore(other.machine.snapshot());
  }
}
