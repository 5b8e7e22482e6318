// Users and their logins. An application of yours has its own.

import { randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { promisify } from "node:util";

const hashOf = (password, salt) => promisify(scrypt)(password, salt, 32);

export async function addUser(db, name, password, access) {
  const salt = randomBytes(16);
  const values = [name, access, salt, await hashOf(password, salt)];
  await db.query("INSERT INTO users VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING", values);
}

/** Resolves to the id of a new login, or to undefined for a wrong name or password. */
export async function logIn(db, name, password) {
  const [user] = (await db.query("SELECT salt, hash FROM users WHERE name = $1", [name])).rows;
  if (!user || !timingSafeEqual(user.hash, await hashOf(password, user.salt))) return undefined;
  return (await db.query("INSERT INTO logins (name) VALUES ($1) RETURNING id", [name])).rows[0].id;
}

export async function logOut(db, name) {
  await db.query("DELETE FROM logins WHERE name = $1", [name]);
}

/** Resolves to `{ user, access }`, or to undefined without a valid login in the header `Cookie`. */
export async function userOf(db, cookie = "") {
  const [, id] = /\blogin=([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})/.exec(cookie) ?? [];
  const sql = `SELECT name AS user, access FROM logins JOIN users USING (name)
    WHERE id = $1 AND expires > now()`;
  return (await db.query(sql, [id])).rows[0];
}
