/**
 * Lets a lock guard the databases that are listed before its own. The last database commits first, and so frees its
 * locks while the same transaction's branches in the others are still prepared. The lock's next holder would not see
 * their changes. So when a run turns from a later database to an earlier one, its statement first waits for the _late_
 * branches there: those that are prepared, and whose deciding database has committed.
 *
 * An undecided transaction has not freed its locks, so nobody waits for it. A late branch needs no lock to commit, so
 * the wait cannot be part of a deadlock. If its instance has died, recovery commits it.
 *
 * The questions go through our own connections, because a query in the run's transaction would take its snapshot too
 * early. If those connections share a pooler's pool with the runs, the runs could take them all and wait for ever. We
 * then ask nothing in that database, and wait for the undecided branches too.
 */

import { pause } from "@quorate/calls";
import type { TxId } from "@quorate/commit";
import { parseTxId } from "@quorate/commit/ledger";

import type { Connections } from "../participants/directory.ts";
import type { OpenParticipant } from "../participants/open.ts";

const LONGEST_PAUSE_MS = 100;

/** What one round of questions has found out about a database. */
interface Round {
  readonly late: Set<TxId>;
  /** The errors of the deciding databases that have not answered. */
  readonly failures: Map<string, unknown>;
}

/** The attempt that waits. */
interface Waiter {
  readonly isClosed: boolean;
  /** The databases in which it may hold locks. */
  readonly names: readonly string[];
  branch(name: string, type: "postgres"): Promise<{ waitForPrepared(): Promise<void> }>;
}

export class LateCommits {
  private readonly participants: Connections;
  /** For each database, the end of the latest round. */
  private readonly latest = new Map<string, Promise<unknown>>();
  /** For each database, the round that has not begun yet. All runs that arrive until it begins share it. */
  private readonly next = new Map<string, Promise<Round>>();

  constructor(participants: Connections) {
    this.participants = participants;
  }

  /**
   * Resolves when all transactions that were decided before this call have committed in a database, or when the attempt
   * has ended.
   * @throws ParticipantError
   */
  async waitAt(name: string, waiter: Waiter): Promise<void> {
    if (sharesPool(await this.participants.get(name))) return (await waiter.branch(name, "postgres")).waitForPrepared();
    let awaited: ReadonlySet<TxId> | undefined;
    for (let pauseMs = 1; !waiter.isClosed; pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * pauseMs)) {
      const { late, failures } = await this.nextRound(name);
      // An outage must not stop the runs that leave that database out.
      for (const [decider, error] of failures) if (waiter.names.includes(decider)) throw error;
      awaited = awaited?.intersection(late) ?? late;
      if (awaited.size === 0) return;
      await pause(pauseMs);
    }
  }

  /** A round that is already running is of no use to the caller, because it may be older than the caller's lock. */
  private nextRound(name: string): Promise<Round> {
    return this.next.getOrInsertComputed(name, async () => {
      await this.latest.get(name);
      this.next.delete(name);
      const round = this.ask(name);
      this.latest.set(name, Promise.allSettled([round]));
      return round;
    });
  }

  private async ask(name: string): Promise<Round> {
    const { participants } = this;
    const round: Round = { late: new Set(), failures: new Map() };
    const prepared = await (await participants.get(name))!.inDoubt();
    const groups = Map.groupBy(prepared, (tx) => `${parseTxId(tx)!.ledger}.${parseTxId(tx)!.decider}`);
    const asking = groups.values().map(async (txs) => {
      const { ledger, decider = "" } = parseTxId(txs[0]!)!;
      try {
        // A transaction of another application has no deciding database here, and is passed over.
        const database = await participants.get(decider, ledger);
        const ids = txs.map((tx) => tx.slice(0, -decider.length - 1));
        const late = sharesPool(database) ? ids : await database?.committed(ids);
        for (const tx of late ?? []) round.late.add(tx);
      } catch (error) {
        round.failures.set(decider, error);
      }
    });
    await Promise.all(asking);
    return round;
  }
}

function sharesPool(database: OpenParticipant | undefined): boolean {
  return database?.type === "postgres" && database.sharesPool;
}
