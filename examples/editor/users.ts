// Users and their logins. An application of yours has its own.

import { randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { promisify } from "node:util";

import type { Pool } from "pg";
import type { Grant } from "quorate/node";

const hashOf = (password: string, salt: Buffer) =>
  promisify<string, Buffer, number, Buffer>(scrypt)(password, salt, 32);

export async function addUser(db: Pool, name: string, password: string, access: Grant["access"]) {
  const salt = randomBytes(16);
  const values = [name, access, salt, await hashOf(password, salt)];
  await db.query("INSERT INTO users VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING", values);
}

/** Resolves to the id of a new login, or to undefined for a wrong name or password. */
export async function logIn(db: Pool, name: string, password: string) {
  const users = await db.query<{ salt: Buffer; hash: Buffer }>("SELECT salt, hash FROM users WHERE name = $1", [name]);
  const user = users.rows.at(0);
  if (!user || !timingSafeEqual(user.hash, await hashOf(password, user.salt))) return undefined;
  const logins = await db.query<{ id: string }>("INSERT INTO logins (name) VALUES ($1) RETURNING id", [name]);
  return logins.rows[0]?.id;
}

export async function logOut(db: Pool, name: string) {
  await db.query("DELETE FROM logins WHERE name = $1", [name]);
}

/** Resolves to `{ user, access }`, or to undefined without a valid login in the header `Cookie`. */
export async function userOf(db: Pool, cookie = "") {
  const [, id] = /\blogin=([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})/.exec(cookie) ?? [];
  const sql = `SELECT name AS user, access FROM logins JOIN users USING (name)
    WHERE id = $1 AND expires > now()`;
  return (await db.query<Grant>(sql, [id])).rows.at(0);
}
