/**
 * Refuses a connection that chooses a search path of its own. Teams do that to keep staging and production apart in one
 * database, and those would share our tables without noticing, because the tables have a fixed schema.
 *
 * The default path of a role or a database is no such sign. It is the same for all who log in as one role, and a second
 * role can use the tables only after an explicit grant.
 */

import { atMost, detached, LONGEST_TIMER_MS, QuorateError } from "@quorate/calls";
import type pg from "pg";

import type { Server } from "./address.ts";
import { type Connection, loadDriver, type Wait } from "./connection.ts";

/**
 * Selects the search path if this connection has set it, unless it leads to the same schema as PostgreSQL's default.
 * The query also looks at the path's first entry, because `current_schema()` skips a schema that does not exist yet.
 */
const OWN_PATH = `SELECT setting FROM pg_catalog.pg_settings WHERE name = 'search_path' AND source IN ('client', 'session')
  AND (current_schema() IN ('public', current_user)
    AND lower(btrim(split_part(setting, ',', 1), ' "')) IN ('public', '$user', lower(current_user))) IS NOT TRUE`;

/** How long the check waits for a pool's `connect` listeners, and how long it keeps their connection afterwards. */
const LISTENER_MS = 1000;

/** The check of each pool. It resolves to the path that the pool's listeners set, unless that path is acceptable. */
const checks = new WeakMap<object, Promise<string | undefined>>();

/** @throws QuorateError `refused` if the connection's own settings have led it to another schema. */
export async function refuseSearchPath(connection: Connection, wait: Wait): Promise<void> {
  refuse((await pathOfConnection(connection, wait)) ?? (await pathOfPool(connection, wait)));
}

async function pathOfConnection(connection: Connection, wait: Wait): Promise<string | undefined> {
  // Only these can set the path. Without them, a pooler might show us a path that another client has left behind.
  // `pg` collects the startup options from the address, the pool and PGOPTIONS.
  const { options }: { readonly options?: string } = Reflect.get(connection.client, "connectionParameters");
  if (!options && connection.server.settings().onConnect === undefined) return undefined;
  return connection.query(OWN_PATH, wait);
}

/** Returns the path that the `connect` listeners of the application's pool choose. */
async function pathOfPool({ server }: Connection, { timeoutMs }: Wait): Promise<string | undefined> {
  // The cast is safe, because the application has passed a `Pool` of `pg`.
  const pool = server.pool as pg.Pool | undefined;
  if (pool === undefined || pool.listenerCount("connect") === 0) return undefined;
  const check = checks.getOrInsertComputed(pool, () => detached(() => runListeners(server, pool, timeoutMs)));
  try {
    if (await atMost(timeoutMs, check)) return await check;
    throw new Error("the check of the pool's connect listeners got no answer");
  } catch (error) {
    checks.delete(pool);
    throw error;
  }
}

/**
 * Runs a pool's `connect` listeners on a separate connection, and returns the path that they have set there. A
 * connection from the pool itself would not do, because the pool may be full, and does not wait for its listeners.
 */
async function runListeners(server: Server, pool: pg.Pool, timeoutMs: number): Promise<string | undefined> {
  const { Pool } = await loadDriver();
  // A listener may still have a query under way afterwards. Closing the connection under it would end the process with
  // an unhandled rejection, so we leave the closing to the idle timeout of a second pool.
  const own = {
    min: 0,
    idleTimeoutMillis: LISTENER_MS,
    connectionTimeoutMillis: Math.min(timeoutMs, LONGEST_TIMER_MS),
  };
  // The cast is safe because the settings are those of a pool.
  const spare = new Pool({ ...(server.settings() as pg.PoolConfig), ...own, allowExitOnIdle: true });
  const client = await spare.on("error", () => {}).connect();
  client.on("error", () => {});
  const socket: { unref?: () => void; destroy: unknown } = client.connection.stream;
  socket.unref?.();
  try {
    const listening = pool.listeners("connect").map((listener) => Promise.try(() => listener.call(pool, client)));
    await atMost(LISTENER_MS, Promise.allSettled(listening));
    return (await client.query<{ setting: string }>(OWN_PATH)).rows[0]?.setting;
  } finally {
    client.release();
  }
}

function refuse(path: string | undefined): void {
  if (path === undefined) return;
  throw new QuorateError(
    "refused",
    `the connection sets its search_path to ${path}, but all users of a database share Quorate's tables: give each environment a database of its own, and give Quorate an address or a pool without that setting`,
  );
}
