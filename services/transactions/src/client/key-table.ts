/**
 * Idempotency keys without a cluster. A transaction inserts its key into a table of one database, like a row of the
 * application, so the primary key lets only one of them commit. Keys are removed after a day.
 */

import { createHash } from "node:crypto";

import type { TxId } from "@quorate/commit";

import { CREATED } from "../participants/check.ts";
import { type Connections, NO_TABLE } from "../participants/directory.ts";
import { hasCause } from "../participants/participant.ts";
import type { Transaction } from "./transaction.ts";

const COLUMNS = "digest varchar(64) PRIMARY KEY, tx varchar(64) NOT NULL";
const TABLES = {
  postgres: `CREATE TABLE IF NOT EXISTS quorate_keys (${COLUMNS}, at timestamptz NOT NULL DEFAULT now());
    CREATE INDEX IF NOT EXISTS quorate_keys_at ON quorate_keys (at)`,
  mariadb: `CREATE TABLE IF NOT EXISTS quorate_keys
    (${COLUMNS}, at timestamp NOT NULL DEFAULT current_timestamp, INDEX (at)) ENGINE=InnoDB`,
};
/** Number of expired keys that one statement deletes. */
const SWEPT = 1000;
const OLD = `SELECT digest FROM quorate_keys WHERE at < current_timestamp - INTERVAL '1' DAY LIMIT ${SWEPT}`;
const SWEEP_MS = 60_000;

interface Database {
  readonly type: keyof typeof TABLES;
  rows(text: string): Promise<readonly Readonly<Record<string, unknown>>[]>;
}

export class KeyTable {
  private readonly participants: Connections;
  private readonly name: string;
  /** When expired idempotency keys are next removed, by `performance.now`. */
  private sweepMs = 0;

  /** @param name - The participant whose database holds the key table. */
  constructor(participants: Connections, name: string) {
    this.participants = participants;
    this.name = name;
  }

  /**
   * Returns the transaction that has committed with this key, if any. Creates the table if it is missing.
   * @throws ParticipantError
   */
  async committedWith(key: string): Promise<TxId | undefined> {
    const database = await this.database();
    try {
      const [row] = await database.rows(
        `SELECT tx FROM quorate_keys WHERE digest = '${digestOf(key)}'`,
      );
      // Ignore a failure to delete expired keys, because the next attempt deletes them too.
      if (performance.now() >= this.sweepMs) void this.sweep(database).catch(() => {});
      return row && String(row["tx"]);
    } catch (error) {
      if (!hasCause(error, ...NO_TABLE)) throw error;
    }
    await database.rows(TABLES[database.type]).catch((error: unknown) => {
      if (!hasCause(error, ...CREATED)) throw error;
    });
    return undefined;
  }

  /**
   * Inserts the idempotency key as part of `tx`. If another open transaction has inserted the same key, this waits for
   * that transaction to end.
   * @param result - The transaction name to report when the application later repeats the call with this key.
   * @throws the driver's error if the other transaction has committed
   */
  async insert(tx: Transaction, key: string, result: TxId): Promise<void> {
    const text = `INSERT INTO quorate_keys (digest, tx) VALUES ('${digestOf(key)}', '${result}')`;
    const { type } = await this.database();
    await (type === "postgres"
      ? tx.postgres(this.name).query(text)
      : tx.mariadb(this.name).query(text));
  }

  private async sweep(database: Database): Promise<void> {
    for (let count = SWEPT; count === SWEPT;) {
      this.sweepMs = performance.now() + SWEEP_MS;
      const old = (await database.rows(OLD)).map((row) => `'${String(row["digest"])}'`);
      count = old.length;
      if (count > 0)
        await database.rows(`DELETE FROM quorate_keys WHERE digest IN (${old.join()})`);
    }
  }

  private async database(): Promise<Database> {
    // The cast is safe because `name` always refers to a database.
    return (await this.participants.get(this.name)) as Database;
  }
}

function digestOf(key: string): string {
  return createHash("sha256").update(key).digest("hex");
}
