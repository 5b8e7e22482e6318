/** Two PostgreSQL databases `a` and `b`, and a MariaDB or MySQL database `m`, for all tests of the importing file. */

import assert from "node:assert/strict";
import { after, before } from "node:test";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import mysql, { type RowDataPacket } from "mysql2/promise";
import pg from "pg";

import { checkAt } from "../observer.fixture.ts";
import { withPassword } from "./participant.ts";

const postgres = new PostgresServer();
const mariadb = new MariaDbServer();
export const SERVERS = { postgres, mariadb };
/** The databases' URLs with passwords. */
export const addresses = {
  a: withPassword(urlOf("postgres", "a"), postgres.password),
  b: withPassword(urlOf("postgres", "b"), postgres.password),
  m: withPassword(urlOf("mariadb", "m"), mariadb.password),
};

type Type = keyof typeof SERVERS;

/** Resolves when the databases exist. The `before` hooks of the importing file may run at the same time as this one. */
export let created: Promise<void>;

before(() => (created = create()));

async function create(): Promise<void> {
  await Promise.all([postgres.start(), mariadb.start()]);
  for (const name of ["a", "b", "m"]) {
    const type = name === "m" ? "mariadb" : "postgres";
    await createDatabase(type, name);
    assert.equal(await checkAt(urlOf(type, name), SERVERS[type].password), "");
  }
}

after(async () => {
  await Promise.all([postgres.remove(), mariadb.remove()]);
});

/** Creates a database with the table `items`. */
export async function createDatabase(type: Type, database: string): Promise<void> {
  await administer(type, "bank", `CREATE DATABASE ${database}`);
  if (type === "mariadb") await administer(type, "bank", `GRANT ALL ON ${database}.* TO bank`);
  await administer(type, database, "CREATE TABLE items (id int PRIMARY KEY, amount int)");
}

export function urlOf(type: Type, database: string, url: string = SERVERS[type].url): string {
  return Object.assign(new URL(url), { pathname: database }).href;
}

/** Runs a statement outside transactions, and resolves to its rows. */
export async function administer(
  type: Type,
  database: string,
  text: string,
): Promise<readonly Record<string, unknown>[]> {
  if (type === "mariadb") {
    const url = withPassword(urlOf(type, database, mariadb.adminUrl), mariadb.password);
    const connection = await mysql.createConnection(url);
    try {
      return (await connection.query<RowDataPacket[]>(text))[0];
    } finally {
      await connection.end();
    }
  }
  const client = new pg.Client(withPassword(urlOf(type, database), postgres.password));
  await client.connect();
  try {
    return (await client.query(text)).rows;
  } finally {
    await client.end();
  }
}
