/**
 * Runs the wait for late commits (late-commits.ts in `@quorate/commit`) against the real databases. That wait lets a
 * lock in one database guard the data in the others.
 *
 * Its queries use our own connections, because a query in the run's transaction would take that transaction's snapshot
 * too early. The exception is a PostgreSQL whose `url` shares a pooler's pool with the application. Waiting runs could
 * occupy that whole pool, so that our queries never get a connection. We therefore send none to such a database, and
 * wait for undecided transactions too.
 */

import type { TxId } from "@quorate/commit";
import { LateCommits, parseTxId } from "@quorate/commit/ledger";

import type { Connections, Directory } from "../participants/directory.ts";
import { perform, systemTimers } from "../tasks.ts";

/** The attempt that waits. */
interface Waiter {
  readonly isClosed: boolean;
  /** The databases in which it may hold locks. */
  readonly enlistments: readonly { readonly name: string }[];
  branch(name: string, type: "postgres"): Promise<{ waitForPrepared(): Promise<void> }>;
}

export class CatchUp {
  private readonly directory: Directory;
  private readonly participants: Connections;
  private readonly lateCommits: LateCommits;

  constructor(directory: Directory, participants: Connections) {
    this.directory = directory;
    this.participants = participants;
    this.lateCommits = new LateCommits({
      timers: systemTimers,
      inDoubt: async (name) => (await participants.get(name))!.inDoubt(),
      committed: (name, txs) => this.committed(name, txs),
    });
  }

  /**
   * Waits until a database has the commits that the waiter's other databases have now. Returns no promise for the last
   * of all databases, because that one commits first.
   * @throws ParticipantError
   */
  at(name: string, waiter: Waiter): Promise<void> | undefined {
    return name === this.directory.databases.at(-1)!.name ? undefined : this.waitAt(name, waiter);
  }

  private async waitAt(name: string, waiter: Waiter): Promise<void> {
    const database = await this.participants.get(name);
    if (database?.type === "postgres" && database.sharesPool)
      return (await waiter.branch(name, "postgres")).waitForPrepared();
    const others = waiter.enlistments.map((each) => each.name).filter((each) => each !== name);
    return perform(this.lateCommits.waitAt(name, others, () => waiter.isClosed));
  }

  private async committed(name: string, txs: readonly TxId[]): Promise<ReadonlySet<TxId>> {
    const { directory } = this;
    const database = (await this.participants.get(name))!;
    if (database.type === "mariadb") return database.committedQuickly(txs);
    if (database.type !== "postgres" || !database.sharesPool) return database.committed(txs);
    // We cannot ask, so we assume that all our transactions have committed. Other applications' ones do not count.
    const ledgers = new Set(directory.databases.map((each) => directory.known(each.name)?.ledger));
    return new Set(txs.filter((tx) => ledgers.has(parseTxId(tx)!.ledger)));
  }
}
