/**
 * Idempotency keys. A transaction inserts its key into a table of the last database, like a row of the
 * application, so the primary key lets only one of them commit. Keys are removed after a day.
 */

import { createHash } from "node:crypto";

import type { TxId } from "@quorate/commit";

import type { Connections } from "../participants/directory.ts";
import type { Transaction } from "./transaction.ts";

/** Number of expired keys that one statement deletes. */
const SWEEP_BATCH = 1000;
const SWEEP_MS = 60_000;

interface Database {
  readonly type: "postgres" | "mariadb";
  readonly schema: string;
  rows(text: string): Promise<readonly Readonly<Record<string, unknown>>[]>;
}

export class KeyTable {
  private readonly participants: Connections;
  readonly name: string;
  /** When expired idempotency keys are next removed, by `performance.now`. */
  private sweepMs = 0;

  /** @param name - The participant whose database holds the key table. */
  constructor(participants: Connections, name: string) {
    this.participants = participants;
    this.name = name;
  }

  /**
   * Returns the transaction that has committed with this key, if any.
   * @throws ParticipantError
   */
  async committedWith(key: string): Promise<TxId | undefined> {
    const database = await this.database();
    const [row] = await database.rows(`SELECT tx FROM ${database.schema}.keys WHERE digest = '${digestOf(key)}'`);
    // Ignore a failure to delete expired keys, because the next attempt deletes them too.
    if (performance.now() >= this.sweepMs) void this.sweep(database).catch(() => {});
    return row && String(row["tx"]);
  }

  /**
   * Inserts the idempotency key as part of `tx`. If another open transaction has inserted the same key, this waits for
   * that transaction to end.
   * @param result - The transaction name to report when the application later repeats the call with this key.
   * @throws the driver's error if the other transaction has committed
   */
  async insert(tx: Transaction, key: string, result: TxId): Promise<void> {
    const { type, schema } = await this.database();
    const text = `INSERT INTO ${schema}.keys (digest, tx) VALUES ('${digestOf(key)}', '${result}')`;
    await (await tx.branch(this.name, type)).write(text);
  }

  private async sweep(database: Database): Promise<void> {
    const keys = `${database.schema}.keys`;
    const expired = `SELECT digest FROM ${keys} WHERE at < current_timestamp - INTERVAL '1' DAY LIMIT ${SWEEP_BATCH}`;
    for (let count = SWEEP_BATCH; count === SWEEP_BATCH;) {
      this.sweepMs = performance.now() + SWEEP_MS;
      const old = (await database.rows(expired)).map((row) => `'${String(row["digest"])}'`);
      count = old.length;
      if (count > 0) await database.rows(`DELETE FROM ${keys} WHERE digest IN (${old.join()})`);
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
