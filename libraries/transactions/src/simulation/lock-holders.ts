/**
 * Simulated runs that have just taken a lock in one database, and are about to read the other. They share one process,
 * and run the production wait for late commits. The models have no locks, but a transaction frees its locks exactly
 * when its commit becomes visible. So each such transaction may be the previous holder of the lock.
 */

import type { TxId } from "@quorate/commit";
import { type LateCommits, nameAt, parseBranchId, type Task, type Timers, withDeadline } from "@quorate/commit/ledger";

import type { ModelDatabase } from "./database.ts";
import { checkError, type Models } from "./instance.ts";
import { ORIGIN_MS } from "./world.ts";

/** The time limit of a run. */
const TIMEOUT_MS = 2000;

export class LockHolders {
  private readonly models: Models;
  private readonly timers: Timers;
  private readonly lateCommits: LateCommits;

  constructor(models: Models) {
    const { world, databases, code } = models;
    const connect = (name: string) => databases.get(name)!.connect((_, handler) => handler());
    this.models = models;
    this.timers = {
      now: () => world.run.now,
      wallMs: () => ORIGIN_MS + world.timeMs,
      after: (ms, task) => world.run.after(ms, task),
    };
    this.lateCommits = new code.LateCommits({
      timers: this.timers,
      inDoubt: (name) => connect(name).inDoubt(),
      committed: (name, txs) => connect(name).committed(txs),
    });
  }

  /** Takes a lock in `locked`, waits as a run does, and checks that `read` then has the previous holders' commits. */
  *lockAndRead(locked: ModelDatabase, read: ModelDatabase): Task<void> {
    const { timers } = this;
    const { world } = this.models;
    const [late, crashes] = [lateIn(read, locked), locked.crashes + read.crashes];
    const endMs = timers.now() + TIMEOUT_MS;
    try {
      const waiting = this.lateCommits.waitAt(read.name, [locked.name], () => timers.now() > endMs);
      yield* withDeadline(timers, endMs, waiting);
    } catch (error) {
      return checkError(world, error);
    }
    // A crash of either database would have ended the run's own transaction there.
    if (locked.crashes + read.crashes !== crashes) return;
    if (late.length > 0) world.run.mark("late-commit");
    for (const tx of lateIn(read, locked).filter((each) => late.includes(each))) {
      world.run.violated("guarding-locks", `a run with a lock in ${locked.name} reads ${read.name} without ${tx}`);
    }
  }
}

/** Returns the transactions that are still prepared in `read`, although they have committed in `locked`. */
function lateIn(read: ModelDatabase, locked: ModelDatabase): readonly TxId[] {
  return read.prepared.filter((name) => {
    const { tx, participant: decider } = parseBranchId(name)!;
    return locked.hasCommitted(nameAt(locked.name, tx, decider));
  });
}
