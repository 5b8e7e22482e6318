/**
 * Lets a lock in one database guard the data in the others.
 *
 * A transaction's databases commit one after another, and each frees its locks when it commits. So the next holder of
 * such a lock could read another database in which the previous holder's branch is still prepared, and miss its
 * changes. We call that branch _late_. Before it reads, the next holder therefore takes three steps:
 *
 * 1. It lists the prepared branches in the database that it is about to read.
 * 2. It asks its other databases which of those transactions have committed there. Their branches are the late ones.
 * 3. It lists the prepared branches again, until no late one is left.
 *
 * The wait cannot be part of a deadlock, because a late branch needs no lock to commit. If its client has died,
 * recovery commits it. Nobody waits for an undecided transaction, which still holds all its locks.
 */

import type { TxId } from "../outcome.ts";
import { parseBranchId } from "./names.ts";
import { Future, orElse, type Reply, start, type Task, together, wait } from "./task.ts";
import { sleep, type Timers, withDeadline } from "./timers.ts";

/** The longest pause between two listings, and the longest time for which a listing waits for the one before it. */
const LONGEST_PAUSE_MS = 100;

/** The requests that the wait sends. They mean the same as those of a `Resource` with the given name. */
export interface LateCommitsDriver {
  readonly timers: Timers;
  inDoubt(name: string): Reply<readonly TxId[]>;
  committed(name: string, txs: readonly TxId[]): Reply<ReadonlySet<TxId>>;
}

/** One list of a database's prepared branches. All transactions that have asked for it share it. */
export interface PreparedList {
  readonly prepared: readonly TxId[];
  /** For each other database that was asked, those of `prepared` that have committed there. */
  readonly committed: Map<string, Reply<readonly TxId[]>>;
}

/** The waits of all transactions in one process. They share their requests, so that load adds few of them. */
export class LateCommits {
  /** For each database, the latest listing, which may have ended. */
  protected readonly latest: Map<string, Reply<PreparedList>> = new Map();
  /** For each database, the listing that will be sent when the running one has ended. */
  private readonly queued = new Map<string, Reply<PreparedList>>();
  private readonly driver: LateCommitsDriver;

  constructor(driver: LateCommitsDriver) {
    this.driver = driver;
  }

  /**
   * Waits until each transaction that has committed in one of `others` before this call has also committed in `name`.
   * @param isOver - Whether the caller has given up. The task then ends early.
   * @throws the error of a database
   */
  *waitAt(name: string, others: readonly string[], isOver: () => boolean): Task<void> {
    const { prepared, committed } = yield* wait(this.nextList(name));
    if (prepared.length === 0) return;
    for (const other of others)
      if (!committed.has(other)) committed.set(other, start(this.committedAt(other, prepared)));
    let late = new Set((yield* together(others.map((other) => wait(committed.get(other)!)))).flat());
    for (let pauseMs = 1; late.size > 0 && !isOver(); pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * pauseMs)) {
      late = late.intersection(new Set((yield* wait(this.nextList(name))).prepared));
      if (late.size > 0) yield* sleep(this.driver.timers, pauseMs);
    }
  }

  /**
   * Returns a listing that has not been sent yet. The caller cannot use a running one, because the previous holder of
   * its lock may have prepared after that listing was answered.
   */
  protected nextList(name: string): Reply<PreparedList> {
    const queued = this.queued.get(name);
    if (queued !== undefined) return queued;
    const [previous, next] = [this.latest.get(name), new Future<PreparedList>()];
    this.queued.set(name, next);
    this.latest.set(name, next);
    start(this.listAfter(previous, name)).then(
      (list) => next.resolve(list),
      (error) => next.reject(error),
    );
    return next;
  }

  private *listAfter(previous: Reply<unknown> | undefined, name: string): Task<PreparedList> {
    const { driver } = this;
    // The time limit keeps one lost reply from stopping all later listings.
    yield* orElse(withDeadline(driver.timers, driver.timers.now() + LONGEST_PAUSE_MS, wait(previous)), undefined);
    this.queued.delete(name);
    return { prepared: yield* wait(driver.inDoubt(name)), committed: new Map() };
  }

  private *committedAt(name: string, prepared: readonly TxId[]): Task<readonly TxId[]> {
    // A transaction's name ends with its deciding database, except in that database itself.
    const nameThere = (tx: TxId): TxId => (parseBranchId(tx)?.participant === name ? parseBranchId(tx)!.tx : tx);
    const committed = yield* wait(this.driver.committed(name, prepared.map(nameThere)));
    return prepared.filter((tx) => committed.has(nameThere(tx)));
  }
}
