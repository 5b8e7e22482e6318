/**
 * Refuses a connection that chooses a search path of its own. Teams do that to keep staging and production apart in one
 * database, and those would share our tables without noticing, because the tables have a fixed schema.
 *
 * The default path of a role or a database is no such sign. It is the same for all who log in as one role, and a second
 * role can use the tables only after an explicit grant.
 */

import { QuorateError } from "@quorate/calls";

import type { Connection, Wait } from "./connection.ts";

/** Selects the path if this connection has set it, unless it leads to the same schema as PostgreSQL's default does. */
const OWN_PATH = `SELECT setting FROM pg_catalog.pg_settings WHERE name = 'search_path' AND source IN ('client', 'session')
  AND (current_schema() IN ('public', current_user)) IS NOT TRUE`;

/** @throws QuorateError `refused` if the connection's own settings have led it to another schema. */
export async function refuseSearchPath(connection: Connection, wait: Wait): Promise<void> {
  // Only these can set the path. Without them, a pooler might show us a path that another client has left behind.
  // `pg` collects the startup options from the address, the pool and PGOPTIONS.
  const { options }: { readonly options?: string } = Reflect.get(connection.client, "connectionParameters");
  if (!options && connection.server.settings().onConnect === undefined) return;
  const path = await connection.query(OWN_PATH, wait);
  if (path === undefined) return;
  throw new QuorateError(
    "refused",
    `the connection sets its search_path to ${path}, but all users of a database share Quorate's tables: give each environment a database of its own, and give Quorate an address or a pool without that setting`,
  );
}
