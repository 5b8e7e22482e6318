/**
 * Drop-in replacements for `mysql2`'s pool and module. With them, an ORM's queries inside `Transactions.run` become
 * part of that transaction.
 */

import mysql from "mysql2";

import { inCallerContext } from "@quorate/calls";

import type { Transactions } from "../client/transactions.ts";
import { withPassword } from "../participants/participant.ts";
import { useMysqlPassword } from "../participants/passwords.ts";
import {
  type Database,
  databaseOf,
  type DriverOptions,
  DRIVERS,
  driverStateOf,
  missingParameter,
  placeOf,
} from "./database.ts";
import { VirtualConnection } from "./mysql2-connection.ts";
import { type Config, type Core, guard, type RouterOptions } from "./mysql2-router.ts";

/**
 * The members of the `mysql2` module that {@link mysqlDriver} replaces. The returned object has all its other members
 * too.
 */
export interface MysqlDriver {
  readonly createPool: typeof mysql.createPool;
  readonly createPoolCluster: typeof mysql.createPoolCluster;
  readonly createConnection: typeof mysql.createConnection;
}

/** The pool options that the address of the participant or its replica replaces. */
const ADDRESS = new Set(["uri", "host", "port", "socketPath", "user", "password", "database"]);
/**
 * The login flags that change query results, each with the URL parameter that sets it. A transaction's connections are
 * configured only by the participant's URL, so the pool's options must not set these flags differently.
 */
const LOGIN_FLAGS = new Map([
  [0x2, "flags=-FOUND_ROWS"],
  [0x10000, "multipleStatements=true"],
]);

/**
 * Creates a `mysql2` pool for a participant; `promise()` returns the `mysql2/promise` version. Within
 * `transactions.run`, its queries run in the transaction's branch, and `BEGIN`, `COMMIT` and `ROLLBACK` become
 * savepoints. Outside `run` it is an ordinary pool. Close it with `end`.
 * @param options - The options of `createPool`. Leave out the address to use the participant's. A replica from the participant's
 *   `replicas` serves the pool's queries outside `run`.
 * @throws QuorateError `participant` if the installed `mysql2` is too old
 * @throws TypeError if `transactions` has no address of MariaDB or MySQL for `name`, if the options name another
 *   server, user or database, or if the address lacks an option that takes effect at the login
 * @example
 * const pool = mysqlPool(transactions, "stock").promise();
 * await transactions.run(() => pool.query("UPDATE stock SET count = count - 1 WHERE item = ?", ["lamp"]));
 */
export function mysqlPool(transactions: Transactions, name: string, options: mysql.PoolOptions = {}): mysql.Pool {
  return routedPool(databaseOf(transactions, name, "mariadb"), options);
}

function routedPool(participant: Database, options: mysql.PoolOptions): mysql.Pool {
  const { transactions, name } = participant;
  const routing = routingOf(placeOf(participant, options), options);
  const { pool } = routing;
  pool.on("connection", (connection) => {
    if (!(connection instanceof VirtualConnection)) guard(coreOf(connection), participant);
  });
  // A release serves the next caller that waits, whose hooks and new connections do not belong to this caller's run.
  const releaseConnection = pool.releaseConnection.bind(pool);
  pool.releaseConnection = (connection) =>
    connection instanceof VirtualConnection
      ? connection.release()
      : transactions.leave(() => releaseConnection(connection));
  const getConnection = pool.getConnection.bind(pool);
  pool.getConnection = (callback) => {
    // Bind the callback to this caller's async context. If it had to wait for a connection, the driver would call it in
    // another caller's context.
    const bound = inCallerContext(callback);
    const tx = transactions.current;
    if (tx === undefined) return getConnection(bound);
    const idle = tx.idleIn<VirtualConnection>(pool);
    const known = idle.pop();
    const onRelease = (): void => {
      if (idle.includes(connection)) return;
      connection.session.callHooks(() => pool.emit("release", connection));
      if (!pool.config.resetOnRelease) idle.push(connection);
    };
    const connection: VirtualConnection = known ?? new VirtualConnection(routing, tx, onRelease);
    const handOut = (): void => {
      connection.session.callHooks(() => {
        if (known === undefined) pool.emit("connection", connection);
        pool.emit("acquire", connection);
      });
      process.nextTick(bound, null, connection);
    };
    // As with a real connection, the application's hooks are not called while the database is down.
    if (pool.listenerCount("connection") + pool.listenerCount("acquire") === 1) return handOut();
    tx.branch(name, "mariadb").then(handOut, (error: unknown) => process.nextTick(bound, error));
  };
  return pool;
}

/**
 * Returns a replacement for the `mysql2` module, for an ORM that opens its own connections. Its `createPool` is {@link
 * mysqlPool}. A connection that `createConnection` opens within `run` belongs to that run, and any other is an ordinary one.
 * @param options - The options of `createPool`. They override the ORM's options. Pass the ORM to `deferCommitHooks`, or
 *   add `hasCommitHooks: false` here.
 * @throws QuorateError `participant` if the installed `mysql2` is too old
 * @throws TypeError if `transactions` has no address of MariaDB or MySQL for `name`
 * @example
 * const stock = new DataSource({ type: "mysql", url, driver: mysqlDriver(transactions, "stock"), entities });
 * await deferCommitHooks(transactions, stock).initialize();
 */
export function mysqlDriver(
  transactions: Transactions,
  name: string,
  options: mysql.PoolOptions & DriverOptions = {},
): MysqlDriver {
  const participant = { ...databaseOf(transactions, name, "mariadb"), driver: driverStateOf(options) };
  const { hasCommitHooks: _, ...own } = options;
  const merged = (config?: string | object): mysql.PoolOptions => ({
    ...(typeof config === "string" ? { uri: config } : config),
    ...own,
  });
  const createConnection = (config?: string | mysql.ConnectionOptions): mysql.Connection => {
    const routing = routingOf(placeOf(participant, merged(config)), merged(config));
    const tx = transactions.current;
    if (tx === undefined) return realConnection(routing.database, merged(config));
    const connection = new VirtualConnection(routing, tx);
    process.nextTick(() => connection.emit("connect"));
    // The virtual connection has all the members that ORMs use.
    return connection as unknown as mysql.Connection;
  };
  const createPool = (config?: string | mysql.PoolOptions) => routedPool(participant, merged(config));
  const createPoolCluster = (config?: mysql.PoolClusterOptions) => clusterOf(config, createPool);
  const driver = { ...mysql, createPool, createPoolCluster, createConnection };
  DRIVERS.set(driver, participant.driver);
  return driver;
}

/** Creates a cluster of our pools. TypeORM uses a cluster for a primary with read replicas. */
function clusterOf(
  options: mysql.PoolClusterOptions | undefined,
  createPool: (config?: string | mysql.PoolOptions) => mysql.Pool,
): mysql.PoolCluster {
  const cluster = mysql.createPoolCluster(options);
  const add = cluster.add.bind(cluster) as (...args: unknown[]) => void;
  // The cluster has no option for creating its pools, so we replace each one before it has connected. The driver's types
  // omit the member that holds them.
  const { _nodes: nodes } = cluster as unknown as { _nodes: Record<string, { pool: mysql.Pool }> };
  cluster.add = (...args: (string | mysql.PoolOptions)[]) => {
    const known = new Set(Object.values(nodes));
    add(...args);
    for (const node of Object.values(nodes)) if (!known.has(node)) node.pool = createPool(args.at(-1));
  };
  return cluster;
}

/** Creates an ordinary pool, and returns what its routers need. @throws TypeError if a branch cannot log in as it does */
function routingOf(database: Database, options: mysql.PoolOptions): RouterOptions {
  const { password, transactions, name } = database;
  const pool = mysql.createPool(withAddress(database, options));
  const config = configOf(pool);
  useMysqlPassword(pool, database.newPassword);
  // The driver accepts no function for the password, so a getter supplies the current one.
  if (password() !== undefined) Object.defineProperty(config, "password", { get: password });
  // This pool never connects. We create it only to see which options the driver derives from the participant's URL,
  // because a transaction's own connections get no other options.
  const branches = configOf(mysql.createPool({ uri: transactions.addressOf(name)!.url }));
  // The checks are left to the primary's pool, because a replica may well log in differently.
  for (const [flag, parameter] of database.isReplica ? [] : LOGIN_FLAGS) {
    if (((Number(config["clientFlags"]) ^ Number(branches["clientFlags"])) & flag) === 0) continue;
    throw missingParameter(database, parameter);
  }
  if (config["ssl"] && !branches["ssl"] && !database.isReplica) {
    throw missingParameter(database, 'ssl={"verifyIdentity":true}');
  }
  const charset = characterSetOf(config);
  if (charset !== characterSetOf(branches) && !database.isReplica)
    throw missingParameter(database, `charset=${charset}`);
  const sql = `SET collation_connection = ${Number(config["charsetNumber"])}`;
  const collation = { type: "set", names: ["COLLATION_CONNECTION"], sql } as const;
  return { database, pool, config, login: config["charsetNumber"] === branches["charsetNumber"] ? [] : [collation] };
}

function realConnection(database: Database, options: mysql.PoolOptions): mysql.Connection {
  const connection = mysql.createConnection(withAddress(database, options));
  guard(coreOf(connection), database);
  if (database.newPassword === undefined) return connection;
  // The driver reads the password when the server greets it, so that greeting has to wait.
  connection.pause();
  Promise.resolve(database.newPassword()).then(
    (password) => (Object.assign(connection.config, { password }), connection.resume()),
    (error: unknown) => (connection.destroy(), connection.emit("error", error)),
  );
  return connection;
}

function withAddress({ url, password }: Database, options: mysql.PoolOptions): mysql.PoolOptions {
  const own = Object.entries(options).filter(([option]) => !ADDRESS.has(option));
  return { ...Object.fromEntries(own), uri: withPassword(url, password()) };
}

/** Returns the name of the character set to which the connections' collation belongs, such as `utf8mb4`. */
function characterSetOf({ charsetNumber }: Config): string {
  const [collation = ""] = Object.entries(mysql.Charsets).find(([, number]) => number === charsetNumber) ?? [];
  return collation.split("_")[0]!.toLowerCase();
}

/** The options of a pool's connections, which the driver's types omit. */
function configOf(pool: mysql.Pool): Config {
  return (pool.config as { readonly connectionConfig: Config }).connectionConfig;
}

function coreOf(connection: mysql.Connection): Core {
  return connection as unknown as Core;
}
