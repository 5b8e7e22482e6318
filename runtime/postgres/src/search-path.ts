/**
 * Refuses a connection that chooses a search path of its own. Teams do that to keep staging and production apart in one
 * database, and those would share our tables without noticing, because the tables have a fixed schema.
 *
 * The default path of a role or a database is no such sign. It is the same for all who log in as one role, and a second
 * role can use the tables only after an explicit grant.
 */

import { atMost, QuorateError } from "@quorate/calls";
import type pg from "pg";

import type { Connection, Wait } from "./connection.ts";

/**
 * Selects the path if this connection has set it, unless it leads to the same schema as PostgreSQL's default does. The
 * first entry counts too, because `current_schema` skips a schema that a migration has yet to create.
 */
const OWN_PATH = `SELECT setting FROM pg_catalog.pg_settings WHERE name = 'search_path' AND source IN ('client', 'session')
  AND (current_schema() IN ('public', current_user)
    AND lower(btrim(split_part(setting, ',', 1), ' "')) IN ('public', '$user', lower(current_user))) IS NOT TRUE`;

/** The question to one of a pool's own connections, which are the only ones that its `connect` listeners prepare. */
interface Probe {
  /** Whether the pool had no connection to spare when it was asked. */
  readonly isQueued: boolean;
  readonly ended: Promise<void>;
  answer?: { readonly path: string | undefined } | { readonly error: unknown };
}

const probes = new WeakMap<object, Probe>();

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
async function pathOfPool(connection: Connection, wait: Wait): Promise<string | undefined> {
  // The cast is safe, because the application has passed a `Pool` of `pg`.
  const pool = connection.server.pool as pg.Pool | undefined;
  if (pool === undefined || pool.listenerCount("connect") === 0 || (pool.ending && !probes.has(pool))) return undefined;
  const probe = probes.getOrInsertComputed(pool, () => ask(pool));
  if (probe.isQueued && probe.answer === undefined) {
    // The pool's connections may all be waiting for this call. So it goes on, and those after the answer are refused.
    void probe.ended.then(() => probe.answer && "path" in probe.answer && probe.answer.path && connection.close());
    return undefined;
  }
  await atMost(wait.timeoutMs, probe.ended);
  const { answer = { error: new Error("the application's pool has not answered") } } = probe;
  if ("path" in answer) return answer.path;
  probes.delete(pool);
  throw answer.error;
}

function ask(pool: pg.Pool): Probe {
  const probe: Probe = {
    isQueued: pool.waitingCount >= pool.idleCount + pool.options.max - pool.totalCount,
    ended: pool.query<{ setting: string }>(OWN_PATH).then(
      ({ rows }) => void (probe.answer = { path: rows[0]?.setting }),
      (error: unknown) => void (probe.answer = { error }),
    ),
  };
  return probe;
}

function refuse(path: string | undefined): void {
  if (path === undefined) return;
  throw new QuorateError(
    "refused",
    `the connection sets its search_path to ${path}, but all users of a database share Quorate's tables: give each environment a database of its own, and give Quorate an address or a pool without that setting`,
  );
}
