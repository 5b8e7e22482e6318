/**
 * An ORM with read replicas opens one pool for each server, all through the same driver module. A pool whose address
 * differs from the participant's is taken for a replica's. Outside `Transactions.run` it connects to its own address.
 * Inside, its reads go to the branch, because only there can they see the run's writes.
 */

import type { Database } from "./session.ts";

/** The options with which `pg` and `mysql2` describe an address. */
interface Address {
  readonly connectionString?: string | undefined;
  readonly uri?: string | undefined;
  readonly socketPath?: string | undefined;
  readonly host?: string | undefined;
  readonly port?: number | string | undefined;
  readonly user?: string | undefined;
  readonly password?: unknown;
  readonly database?: string | undefined;
}

const PORTS = { postgres: 5432, mariadb: 3306 } as const;

/** Returns the database for a pool with these options: the participant itself, or else a replica of it. */
export function placeOf(database: Database, options: Address): Database {
  const defaultPort = PORTS[database.type];
  const url = options.connectionString || options.uri;
  const given = url ? partsOf(url) : options;
  const own = partsOf(database.url);
  const [host, port] = [options.socketPath || given.host, Number(given.port || defaultPort)];
  // Sequelize and MikroORM fill in this address if the application has given none.
  const isPlaceholder =
    !url && !options.password && port === defaultPort && /^(localhost|127\.0\.0\.1|)$/.test(host ?? "");
  const isSame =
    host === own.host &&
    port === Number(own.port || defaultPort) &&
    (given.database || own.database) === own.database &&
    (given.user || own.user) === own.user;
  if (isPlaceholder || isSame || url === database.url) return database;
  const replica = `${given.user ?? ""}@${host}:${port}/${given.database ?? ""}`;
  // A replica without a password of its own logs in with the participant's password function, if there is one.
  const hasPassword = Boolean(options.password || given.password);
  return { ...database, replica, newPassword: hasPassword ? undefined : database.newPassword };
}

function partsOf(address: string): Address {
  if (!URL.canParse(address)) return { host: address.replace(/:[^:@/]*@/, "@") };
  const { hostname, port, username, password, pathname } = new URL(address);
  const [user, database] = [username, pathname.slice(1)].map((part) => decodeURIComponent(part));
  return { host: hostname, port, user, password, database };
}
