/**
 * Stored samples of the tables that Quorate keeps in a team's database. A sample is a dump in `tests/data/tables` that
 * an earlier build has written. A test restores it, and checks that this build still works on it.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";

import mysql from "mysql2/promise";
import pg from "pg";

import { postgresProgram } from "./peers/postgres.ts";

export interface StoredTables {
  /** The part's `Tables` of this build. */
  readonly tables: {
    readonly part: string;
    readonly schema: string;
    readonly version: number;
    readonly statements: readonly string[];
  };
  /** The sample's version. A part keeps one sample, and one test, for each version that was ever released. */
  readonly version: number;
  /** The address of a database without the part's tables, with a password. It begins with `postgres:` or `mysql:`. */
  readonly url: string;
  /**
   * Puts the sample's data into the database through the part's public calls, and closes its clients. It runs only to
   * write the sample.
   */
  readonly fill: () => Promise<void>;
}

/**
 * Restores a sample. With `QUORATE_SAMPLES=write`, it first writes one that is missing, but it never changes an
 * existing one.
 * @throws AssertionError if this build has changed the part's statements without raising their version, because running
 *   databases would never get that change.
 */
export async function restoreTables({ tables, version, url, fill }: StoredTables): Promise<void> {
  const isPostgres = url.startsWith("postgres");
  const name = `${tables.part}-${version}.${isPostgres ? "postgres" : "mysql"}.sql`;
  const file = new URL(`../../data/tables/${name}`, import.meta.url);
  const code = tables.statements.join(";").replaceAll(/--.*|\s/g, "");
  const header = `-- statements ${createHash("sha256").update(code).digest("hex").slice(0, 16)}\n`;
  if (process.env["QUORATE_SAMPLES"] === "write" && version === tables.version && !fs.existsSync(file)) {
    await fill();
    const dump = isPostgres ? await takeFromPostgres(url, tables.schema) : await takeFromMySql(url);
    fs.mkdirSync(new URL(".", file), { recursive: true });
    fs.writeFileSync(file, header + dump);
  }
  assert.ok(fs.existsSync(file), `write the sample ${name} with QUORATE_SAMPLES=write`);
  const sample = fs.readFileSync(file, "utf8");
  if (isPostgres && version === tables.version)
    assert.ok(sample.startsWith(header), `the statements have changed since ${name} was written: raise their version`);
  if (isPostgres) await inPostgres(url, sample);
  else await inMySql(url, (db, schema) => db.query(`CREATE DATABASE ${schema}; USE ${schema};\n${sample}`));
}

/** Dumps a schema, and drops it. */
async function takeFromPostgres(url: string, schema: string): Promise<string> {
  const flags = [`--schema=${schema}`, "--inserts", "--no-owner", url];
  const dump = execFileSync(postgresProgram("pg_dump"), flags, { encoding: "utf8", maxBuffer: 2 ** 26 });
  await inPostgres(url, `DROP SCHEMA ${schema} CASCADE`);
  // Only psql understands the lines with a backslash, and older servers do not know all settings.
  return dump.replaceAll(/^(\\(un)?restrict |SET \w*timeout|--).*\n/gm, "").replaceAll(/\n{3,}/g, "\n\n");
}

/**
 * Dumps the database with our tables, and drops it. The dump does not name it, so that it can be restored beside any
 * database.
 */
function takeFromMySql(url: string): Promise<string> {
  return inMySql(url, async (db, schema) => {
    // The cast is safe, because each of these statements returns rows, and `rowsAsArray` makes them arrays.
    const rows = async (sql: string) => (await db.query({ sql, rowsAsArray: true }))[0] as unknown[][];
    const statements: unknown[] = [];
    for (const [name] of await rows(`SHOW TABLES IN ${schema}`)) {
      const table = db.escapeId(String(name));
      statements.push((await rows(`SHOW CREATE TABLE ${schema}.${table}`))[0]![1]);
      for (const row of await rows(`SELECT * FROM ${schema}.${table}`))
        statements.push(`INSERT INTO ${table} VALUES (${row.map((value) => db.escape(value)).join(", ")})`);
    }
    await db.query(`DROP DATABASE ${schema}`);
    return `${statements.join(";\n")};\n`;
  });
}

async function inPostgres(url: string, text: string): Promise<void> {
  const db = new pg.Client(url);
  await db.connect();
  try {
    await db.query(text);
  } finally {
    await db.end();
  }
}

/** Passes a connection to `use`, with the name of the neighbouring database that has our tables. */
async function inMySql<T>(url: string, use: (db: mysql.Connection, schema: string) => Promise<T>): Promise<T> {
  const db = await mysql.createConnection({ uri: url, multipleStatements: true, dateStrings: true });
  try {
    return await use(db, db.escapeId(`quorate_${new URL(url).pathname.slice(1)}`));
  } finally {
    await db.end();
  }
}
