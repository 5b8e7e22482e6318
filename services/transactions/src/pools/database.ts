/**
 * Finds the database of a pool. Inside `Transactions.run`, a pool's queries run in the participant's database and as the
 * participant's user. So a pool must have the participant's address, or one that the application has declared as a read
 * replica. Any other address could lead to other rows or to other rights.
 */

import type { Transactions } from "../client/transactions.ts";
import type { DatabaseType } from "../participants/keywords.ts";
import { checkDriver, followSecret } from "../participants/open.ts";
import type { PasswordFunction } from "../participants/passwords.ts";

export interface Database {
  readonly transactions: Transactions;
  readonly name: string;
  readonly type: DatabaseType;
  /** The address to which the pool connects outside `run`. */
  readonly url: string;
  readonly replicas: readonly string[];
  /** Whether `url` is one of the `replicas`. */
  readonly isReplica: boolean;
  readonly password: () => string | undefined;
  /** The participant's `secret`, if that is a function. */
  readonly newPassword: PasswordFunction | undefined;
  /** The driver module that has created the pool, if one has. */
  readonly driver?: DriverState;
}

export interface DriverState {
  /** Whether the driver's ORM may call its after-commit hooks before the real commit. */
  hasEarlyHooks: boolean;
}

/** The option that {@link pgDriver} and {@link mysqlDriver} take besides those of their pools. */
export interface DriverOptions {
  /**
   * Pass `false` if the library that gets the driver has no after-commit hooks, or if you use none. By default, `run`
   * refuses the driver's queries until its ORM has been passed to `deferCommitHooks`.
   */
  readonly hasCommitHooks?: boolean | undefined;
}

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

/** The state of each driver module, by the objects under which an ORM's options may hold it. */
export const DRIVERS: WeakMap<object, DriverState> = new WeakMap();

const SCHEMES: Readonly<Record<DatabaseType, RegExp>> = { postgres: /^postgres(ql)?:/, mariadb: /^(mysql|mariadb):/ };
const PORTS = { postgres: 5432, mariadb: 3306 } as const;
const IDENTITY = ["user", "host", "port", "database"] as const;

/**
 * Looks up a pool's database among the client's participants.
 * @throws TypeError unless `name` has an address of this database type, or ParticipantError if the driver is too old
 */
export function databaseOf(transactions: Transactions, name: string, type: DatabaseType): Database {
  if (typeof (transactions as Partial<Transactions> | undefined)?.addressOf !== "function") {
    throw new TypeError("the first argument must be a Transactions object");
  }
  const { url = "", secret = "", newPassword, replicas = [] } = transactions.addressOf(name) ?? {};
  if (!SCHEMES[type].test(url)) {
    const example = `${name}: "${type === "postgres" ? type : "mysql"}://…"`;
    throw new TypeError(`${name}: its pool needs an address: new Transactions({ participants: { ${example} } })`);
  }
  checkDriver(name, type);
  return {
    transactions,
    name,
    type,
    url,
    replicas,
    isReplica: false,
    password: followSecret(name, secret),
    newPassword,
  };
}

/** @throws TypeError unless `hasCommitHooks` is a boolean or left out */
export function driverStateOf({ hasCommitHooks = true }: DriverOptions): DriverState {
  if (typeof hasCommitHooks !== "boolean") throw new TypeError("hasCommitHooks must be true or false");
  return { hasEarlyHooks: hasCommitHooks };
}

/**
 * Returns the database for a pool with these options: the participant itself, or one of its replicas. The parts of the
 * address that the options leave out are filled in, and the parameters of their own URL are kept.
 * @throws TypeError if the options name another server, user or database
 */
export function placeOf(database: Database, options: Address): Database {
  const { name, type, replicas } = database;
  const own = options.connectionString || options.uri;
  const given = { ...options, host: options.socketPath || options.host, ...(own && partsOf(own, type)) };
  const index = [database.url, ...replicas].findIndex((url) => {
    const known = partsOf(url, type);
    return IDENTITY.every((part) => !given[part] || String(given[part]) === known[part]);
  });
  if (index < 0) {
    const address = `${given.user ?? ""}@${given.host ?? ""}:${given.port ?? ""}/${given.database ?? ""}`;
    throw new TypeError(
      `${name}: a pool for ${address} would lose its server, user or database within run(): give the pool or its ORM the participant's address, list a read replica in participants.${name}.replicas, or use a plain pool`,
    );
  }
  const url = new URL(replicas[index - 1] ?? database.url);
  for (const [parameter, value] of own && URL.canParse(own) ? new URL(own).searchParams : []) {
    // PostgreSQL's `options` is a list of settings. The participant's hold in the branch, so they stay in it.
    const earlier = parameter === "options" ? url.searchParams.get(parameter) : null;
    url.searchParams.set(parameter, earlier === null || earlier === value ? value : `${earlier} ${value}`);
  }
  if (index === 0) return { ...database, url: url.href };
  // A replica without a password of its own logs in with the participant's `secret`.
  if (typeof given.password === "string" && given.password !== "") url.password = encodeURIComponent(given.password);
  const login = url.password === "" ? {} : { password: () => undefined, newPassword: undefined };
  return { ...database, url: url.href, isReplica: true, ...login };
}

/**
 * Builds the error for an option that is set on the pool but missing from the participant's URL. A transaction's
 * connections are configured only by that URL, so they would not get the option.
 * @param parameter - The URL parameter that sets the option.
 */
export function missingParameter({ name }: Database, parameter: string): TypeError {
  return new TypeError(`${name}: branches need the same options as the pool: add ?${parameter} to the address`);
}

/** Returns the parts that a URL names. Both drivers also accept some of them as parameters. */
function partsOf(address: string, type: DatabaseType): Readonly<Record<string, string>> {
  if (!URL.canParse(address)) return { host: address.replace(/:[^:@/]*@/, "@") };
  const { hostname, port, username, password, pathname, searchParams } = new URL(address);
  const parts = {
    user: username,
    password,
    host: hostname,
    port: port || `${PORTS[type]}`,
    database: pathname.slice(1),
  };
  const entries = Object.entries(parts).map(([part, value]) => [
    part,
    searchParams.get(part) ?? decodeURIComponent(value),
  ]);
  const socket = searchParams.get("socketPath");
  return { ...Object.fromEntries(entries.filter(([, value]) => value !== "")), ...(socket && { host: socket }) };
}
