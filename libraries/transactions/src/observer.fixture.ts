/**
 * What surrounds the branches that a test prepares by hand: a database in memory that decides their transactions,
 * another instance of the application whose recovery polls often, and an operator.
 */

import { randomInt } from "node:crypto";

import type { TxId } from "@quorate/commit";
import {
  branchId,
  DatabaseRecovery,
  inspectDatabases,
  type Listing,
  parseBranchId,
  RECOVERY_DEFAULTS,
  type Resources,
  txIdOf,
  withHeuristics,
} from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";

import { MemoryDatabase } from "./memory-database.fixture.ts";
import { checkParticipant } from "./participants/check.ts";
import { candidatesOf, type Connections, Directory } from "./participants/directory.ts";
import { withPassword } from "./participants/participant.ts";
import { isTemporary } from "./participants/temporary.ts";
import { backgroundTimers, perform } from "./tasks.ts";

const LEDGER = "memory000";
const POLL_MS = 40;

export class Observer {
  readonly directory: Directory;
  readonly recovery: DatabaseRecovery;
  private readonly memory = new MemoryDatabase();
  private readonly connections: Connections;
  private readonly participants: Resources;
  private readonly ticker: NodeJS.Timeout;

  constructor(addresses: Readonly<Record<string, string>>) {
    this.directory = new Directory(candidatesOf(addresses));
    this.connections = this.directory.connect(4, false);
    this.participants = {
      names: [...this.connections.names, "memory"],
      get: (name, ledger) => (name === "memory" ? Promise.resolve(this.memory) : this.connections.get(name, ledger)),
    };
    this.recovery = new DatabaseRecovery({
      ...RECOVERY_DEFAULTS,
      intervalMs: POLL_MS,
      longestIntervalMs: 10 * POLL_MS,
      timers: backgroundTimers,
      participants: this.participants,
      isTemporary,
      isUsed: () => false,
      onEvent: () => {},
    });
    this.ticker = setInterval(() => this.recovery.tick(), POLL_MS / 4);
  }

  /** Commits the decision of a transaction from {@link newTx} that has one prepared branch, as its client would. */
  commit(tx: TxId, participant: string): void {
    const { tx: id } = parseBranchId(tx)!;
    this.memory.commit(id, [branchId(branchId(id, participant), "memory")]);
  }

  async abort(tx: TxId): Promise<void> {
    await this.memory.decide(parseBranchId(tx)!.tx);
  }

  /**
   * Lists the branches that are still prepared, and those that a database has lost although {@link commit} had
   * committed them.
   */
  async list(): Promise<Listing> {
    const listing = await perform(inspectDatabases(this.participants, backgroundTimers));
    return perform(withHeuristics(listing, LEDGER, backgroundTimers, this.participants));
  }

  /** Forgets the decisions, so that a loss that a test has caused is not listed in the next one. */
  clear(): void {
    this.memory.outcomes.clear();
  }

  async stop(): Promise<void> {
    clearInterval(this.ticker);
    await Promise.all([this.connections.close(), this.directory.close()]);
  }
}

/** Returns a name for a new transaction in the database that decides it. */
export function newId(timeoutMs: number = 60_000, ledger: string = "ledger001"): TxId {
  return txIdOf({ ledger, deadlineMs: Date.now() + timeoutMs }, randomInt(36 ** 9).toString(36));
}

/** Returns a name for a new transaction that an {@link Observer} decides. */
export function newTx(timeoutMs: number = 60_000): TxId {
  return branchId(newId(timeoutMs, LEDGER), "memory");
}

/** Checks a database as its first use does. Resolves to the reason if it is refused, and otherwise to its warnings. */
export function checkAt(url: string, password: string): Promise<string> {
  const [candidate] = candidatesOf({ other: withPassword(url, password) });
  return checkParticipant(candidate!).then(({ warnings }) => warnings.join("\n"), messageOf);
}
