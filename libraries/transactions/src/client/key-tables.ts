/**
 * Idempotency keys. A transaction inserts its key into a table of every database, like a row of the application, so the
 * primary keys let only one of them commit. Keys are removed after a day.
 *
 * One database would be cheaper, but all instances would have to agree on it, and they do not while a deployment
 * changes the list of participants. With a key in every database, two runs collide if they have any database in common.
 * That includes the runs of earlier releases, which use the table of only one.
 *
 * The tables hold a key's digest. It travels only as a parameter, because tracers and servers log the text of
 * statements, and whoever has the digest of a key such as an email address can find the key by guessing.
 */

import { createHash } from "node:crypto";

import type { TxId } from "@quorate/commit";

import type { Connections, Directory } from "../participants/directory.ts";
import type { MariaDbParticipant } from "../participants/mariadb.ts";
import type { Branch } from "../participants/participant.ts";
import type { PostgresParticipant } from "../participants/postgres.ts";
import type { Transaction } from "./transaction.ts";

/**
 * Number of expired keys that one transaction deletes. It is small, because MariaDB locks the gap of each key that
 * another instance has just removed, and new keys in that gap wait for the whole batch.
 */
const SWEEP_BATCH = 100;
const SWEEP_MS = 60_000;
const IS_EXPIRED = "at < current_timestamp - INTERVAL '1' DAY";

interface Database {
  readonly type: "postgres" | "mariadb";
  readonly schema: string;
  rows(text: string): Promise<readonly Readonly<Record<string, unknown>>[]>;
  keyOwner(digest: string): Promise<TxId | undefined>;
  remove(table: string, column: string, values: readonly string[], condition: string): Promise<void>;
}

export class KeyTables {
  private readonly directory: Directory;
  private readonly participants: Connections;
  /** When each database's expired keys are next removed, by `performance.now`. */
  private readonly sweepMs = new Map<string, number>();

  constructor(directory: Directory, participants: Connections) {
    this.directory = directory;
    this.participants = participants;
  }

  /**
   * Returns the transaction that has committed with this key, if any. One database that has the key is proof, so the
   * others need not answer then.
   * @throws ParticipantError
   */
  async committedWith(key: string): Promise<TxId | undefined> {
    const [digest, found] = [digestOf(key), Promise.withResolvers<TxId>()];
    const reads = this.directory.databases.map(async ({ name }) => {
      const tx = await this.read(name, digest).catch((error: unknown) =>
        this.directory.forgetAfter(error, name) ? this.read(name, digest) : Promise.reject(error),
      );
      if (tx !== undefined) found.resolve(tx);
    });
    const none = Promise.allSettled(reads).then(async () => void (await Promise.all(reads)));
    return Promise.race([found.promise, none]);
  }

  /**
   * Inserts the idempotency key as part of `tx`. If another open transaction has inserted the same key, this waits for
   * that transaction to end.
   * @param result - The transaction name to report when the application later repeats the call with this key.
   * @param readOnly - Receives the branches that could not store the key, and were replaced.
   * @throws the driver's error if the other transaction has committed
   */
  async insert(tx: Transaction, key: string, result: TxId, readOnly: Branch[]): Promise<void> {
    const values = [digestOf(key), result];
    for (const name of await this.inLockOrder()) {
      const { type, schema } = await this.database(name);
      const branch = await tx.writableBranch(name, type, readOnly);
      const text = `INSERT INTO ${schema}.keys (digest, tx) VALUES (${type === "postgres" ? "$1, $2" : "?, ?"})`;
      await tx.noted(name, branch.write(text, values));
    }
  }

  /**
   * Returns the databases' names in the order of their ids. All instances share that order, however they name and list
   * their participants, so two runs with one key cannot each hold it in one database and wait for it in another.
   */
  private async inLockOrder(): Promise<readonly string[]> {
    // Two participants may be one database, where the second insert would wait for the first. The later one gets the
    // key, because it may be the last, which need not prepare.
    const byLedger = new Map<string, string>();
    for (const { name } of this.directory.databases) byLedger.set((await this.directory.check(name)).ledger, name);
    return [...byLedger.keys()].toSorted().map((ledger) => byLedger.get(ledger)!);
  }

  private async read(name: string, digest: string): Promise<TxId | undefined> {
    const database = await this.database(name);
    const tx = await database.keyOwner(digest);
    // Ignore a failure to delete expired keys, because the next sweep deletes them too.
    if (performance.now() >= (this.sweepMs.get(name) ?? 0)) void this.sweep(name, database).catch(() => {});
    return tx;
  }

  private async sweep(name: string, database: Database): Promise<void> {
    const expired = `SELECT digest FROM ${database.schema}.keys WHERE ${IS_EXPIRED} LIMIT ${SWEEP_BATCH}`;
    for (let count = SWEEP_BATCH; count === SWEEP_BATCH;) {
      this.sweepMs.set(name, performance.now() + SWEEP_MS);
      const old = (await database.rows(expired)).map((row) => String(row["digest"]));
      count = old.length;
      // Check the age again, because another instance may have removed a key meanwhile, and a run may have used it
      // anew.
      if (count > 0) await database.remove("keys", "digest", old, IS_EXPIRED);
    }
  }

  private async database(name: string): Promise<Database> {
    // The cast is safe because `name` always refers to a database.
    return (await this.participants.get(name)) as MariaDbParticipant | PostgresParticipant;
  }
}

function digestOf(key: string): string {
  return createHash("sha256").update(key).digest("hex");
}
