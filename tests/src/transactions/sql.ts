/** Runs SQL statements directly on a database, outside the transactions under test. */

import type { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import mysql from "mysql2/promise";
import pg from "pg";

type Server = PostgresServer | MariaDbServer;

/** Returns a server's connection URL, including the password. */
export function addressOf({ url, password }: Pick<Server, "url" | "password">): string {
  return Object.assign(new URL(url), { password }).href;
}

/** Runs statements in one session, and resolves to the rows of the last one. */
export async function rowsAt(server: Server, ...texts: readonly string[]): Promise<readonly Record<string, unknown>[]> {
  const url = addressOf(server);
  const session =
    server instanceof PostgresServer ? await new pg.Client(url).connect() : await mysql.createConnection(url);
  try {
    let rows: unknown;
    for (const text of texts) {
      rows = session instanceof pg.Client ? (await session.query(text)).rows : (await session.query(text))[0];
    }
    return Array.isArray(rows) ? (rows as Record<string, unknown>[]) : [];
  } finally {
    await session.end();
  }
}
