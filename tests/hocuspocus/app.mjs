// The application code that both servers in the guide's "From Hocuspocus" section import: a database, users and a
// webhook.

import pg from "pg";

export const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
export const webhook = { url: process.env.WEBHOOK_URL, secret: process.env.WEBHOOK_SECRET };

/** Resolves to `{ name, mayWrite }`, or to undefined for an unknown token. */
export async function findUser(token) {
  const sql = `SELECT name, may_write AS "mayWrite" FROM users WHERE token = $1`;
  return (await pool.query(sql, [token])).rows[0];
}
