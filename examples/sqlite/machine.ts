// machine.ts: a SQLite database as a state machine.
import { createReadStream, createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { crc32 } from "node:zlib";

import Database from "better-sqlite3";
import { Refusal } from "quorate/consensus";

export type Statement = { name: string; args: unknown[] };

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS seats (seat TEXT PRIMARY KEY, guest TEXT NOT NULL) STRICT;
  CREATE TABLE IF NOT EXISTS _replica AS SELECT 0 AS position, 0 AS digest`;

// Every member runs each statement itself, so its effect must depend only on its arguments and on the tables.
// Each inner list is one release. Put new statements into a new list, and never change those that are deployed.
const RELEASES = [
  [
    { name: "book", sql: "INSERT INTO seats VALUES (?, ?) RETURNING *" },
    { name: "cancel", sql: "DELETE FROM seats WHERE seat = ? RETURNING *" },
  ],
];

// Use SQLite's backup, and never copy or replace the file itself, because the latest rows may be in its write-ahead log.
async function copy(from: Database.Database, to: string) {
  const { totalPages } = await from.backup(to);
  if (totalPages === 0) throw new Error(`another program has locked ${to}`);
}

export class SqliteMachine {
  readonly version = RELEASES.length;
  readonly file: string;
  readonly db: Database.Database;

  constructor(file: string) {
    this.file = file;
    this.db = new Database(file).exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL; -- The replica's log is synced, and brings back what a power failure takes.
      ${SCHEMA}`);
  }

  // After a restart, the replica continues with the command after this one. Position 0 means that the machine is empty,
  // so rows from before the first command count as position 1.
  position() {
    return Number(this.db.prepare("SELECT max(position, EXISTS (SELECT * FROM seats)) FROM _replica").pluck().get());
  }

  // Members compare this checksum of all rows that were written, and so notice if one of them computes something else.
  digest() {
    return Number(this.db.prepare("SELECT digest FROM _replica").pluck().get());
  }

  // The position is stored in the same transaction as the changes, so no command is applied twice.
  apply({ name, args }: Statement, position: number, version: number) {
    // `version` is the latest release that all members run, so they all accept a new statement from the same command on.
    const statements = RELEASES.slice(0, version).flat();
    const sql = statements.find((each) => each.name === name)?.sql;
    if (sql === undefined) throw new Refusal("there is no such statement");
    const transaction = this.db.transaction(() => {
      const rows = this.db.prepare(sql).all(args);
      const digest = crc32(JSON.stringify([name, rows]), this.digest());
      this.db.prepare("UPDATE _replica SET position = ?, digest = ?").run(position, digest);
      return rows;
    });
    try {
      return transaction();
    } catch (error) {
      // These errors happen on every member alike. Any other one, such as a full disk, stops this member.
      const breaksConstraint = error instanceof Database.SqliteError && error.code.startsWith("SQLITE_CONSTRAINT");
      const hasWrongArguments = error instanceof TypeError || error instanceof RangeError;
      throw breaksConstraint || hasWrongArguments ? new Refusal(error.message) : error;
    }
  }

  seats() {
    return this.db.prepare("SELECT * FROM seats ORDER BY seat").all();
  }

  async snapshot() {
    await copy(this.db, `${this.file}.out`);
    return createReadStream(`${this.file}.out`);
  }

  // The snapshot has its own position, and replaces all tables in a single transaction.
  async restore(chunks: AsyncIterable<Uint8Array>) {
    await pipeline(chunks, createWriteStream(`${this.file}.in`));
    const snapshot = new Database(`${this.file}.in`);
    await copy(snapshot, this.file);
    snapshot.close();
    this.db.exec(SCHEMA); // A snapshot from an earlier release lacks the newer tables.
  }
}
