/**
 * Drop-in replacements for `pg`'s pool and module. With them, an ORM's queries inside `Transactions.run` become part of
 * that transaction.
 */

import { setImmediate } from "node:timers/promises";
import { promisify } from "node:util";

import pg from "pg";

import type { DistributedTransaction } from "../client/transaction.ts";
import type { Transactions } from "../client/transactions.ts";
import { ParticipantError, withPassword } from "../participants/participant.ts";
import {
  type Database,
  databaseOf,
  type DriverOptions,
  DRIVERS,
  driverStateOf,
  missingParameter,
  placeOf,
} from "./database.ts";
import { deliver, RealClient, VirtualClient } from "./pg-client.ts";

/** The result of {@link pgDriver}. It is a copy of the `pg` module, in which these members are Quorate's own. */
export interface PgDriver {
  readonly Pool: typeof pg.Pool;
  readonly Client: typeof pg.Client;
  /**
   * Takes a `pg.Pool` that a library has created itself, and makes it work like {@link pgPool}. That pool must use this
   * driver's `Client`. With MikroORM, pass both in `driverOptions`.
   */
  readonly onPoolCreated: (pool: pg.Pool) => void;
}

/** An extension for `PrismaClient.$extends`. */
export interface PrismaExtension {
  readonly query: {
    $allOperations<Args, Result>(operation: { args: Args; query: (args: Args) => Promise<Result> }): Promise<Result>;
  };
}

const TWO_COPIES =
  'a library has mistaken the pool for an options object, because it uses a different copy of pg: run "npm dedupe"';

/**
 * Creates a `pg.Pool` for a participant. Within `transactions.run`, its queries run in the transaction's branch, and
 * `BEGIN`, `COMMIT` and `ROLLBACK` become savepoints. Outside `run` it is an ordinary pool. Close it with `end`.
 * @param options - The options of `pg.Pool`. Leave out the address to use the participant's. A replica from the participant's
 *   `replicas` serves the pool's queries outside `run`.
 * @throws QuorateError `participant` if the installed `pg` is too old
 * @throws TypeError if `transactions` has no address of PostgreSQL for `name`, if the options name another server,
 *   user or database, or if only the options ask for TLS
 * @example
 * const pool = pgPool(transactions, "orders");
 * await transactions.run(() => pool.query("INSERT INTO orders (item) VALUES ($1)", ["lamp"]));
 */
export function pgPool(transactions: Transactions, name: string, options: pg.PoolConfig = {}): pg.Pool {
  return new RoutedPool(placeOf(databaseOf(transactions, name, "postgres"), options), options);
}

/**
 * Returns a replacement for the `pg` module, for an ORM that opens its own connections. Its `Pool` works like {@link
 * pgPool}. A `Client` that is created within `run` belongs to that run, and any other is an ordinary one.
 * @param options - The options of `pg.Pool`. They override the ORM's options. Pass the ORM to `deferCommitHooks`, or add
 *   `hasCommitHooks: false` here.
 * @throws QuorateError `participant` if the installed `pg` is too old
 * @throws TypeError if `transactions` has no address of PostgreSQL for `name`
 * @example
 * const orders = new DataSource({ type: "postgres", driver: pgDriver(transactions, "orders"), entities });
 * await deferCommitHooks(transactions, orders).initialize();
 */
export function pgDriver(
  transactions: Transactions,
  name: string,
  options: pg.PoolConfig & DriverOptions = {},
): PgDriver {
  const database = { ...databaseOf(transactions, name, "postgres"), driver: driverStateOf(options) };
  class Pool extends RoutedPool {
    constructor(config: pg.PoolConfig = {}) {
      super(placeOf(database, { ...config, ...options }), { ...config, ...options });
    }
  }
  class Client extends RealClient {
    constructor(given: string | pg.ClientConfig = {}) {
      // A pool hides the password in its options from the spread.
      const own = typeof given === "string" ? { connectionString: given } : { ...given, password: given.password };
      const config = { ...own, ...options };
      const place = placeOf(database, config);
      checkTls(place, config);
      const tx = transactions.current;
      // The cast is safe because both kinds of clients have the driver's members.
      if (tx !== undefined) return new VirtualClient(place, withAddress(place, config)).copyFor(tx) as never;
      super(place, withAddress(place, config));
    }
  }
  const onPoolCreated = (pool: pg.Pool): void => {
    const config = { ...pool.options, ...options };
    route(pool, placeOf(database, config), config);
  };
  const driver = { ...pg, Pool, Client, onPoolCreated };
  for (const each of [driver, Client]) DRIVERS.set(each, database.driver);
  return driver;
}

/**
 * Keeps Prisma from mixing the queries of different transactions. Prisma batches the `findUnique` and
 * `$transaction([…])` calls of all callers until the next tick. It sends the batch in the first caller's async context,
 * so all of it would join that caller's transaction. With this extension, each operation inside `Transactions.run` gets
 * its own tick.
 * @example
 * const prisma = new PrismaClient({ adapter }).$extends(prismaExtension(transactions));
 */
export function prismaExtension(transactions: Transactions): PrismaExtension {
  return {
    query: {
      async $allOperations({ args, query }) {
        if (transactions.current !== undefined) await setImmediate();
        return query(args);
      },
    },
  };
}

/** A `pg.Pool` that knows about `Transactions.run`. Its name must contain `Pool`, because Drizzle recognises a pool by that. */
class RoutedPool extends pg.Pool {
  readonly participant: string;

  constructor(database: Database, options: pg.PoolConfig) {
    checkTls(database, options);
    class Client extends RealClient {
      constructor(config: pg.ClientConfig = {}) {
        if ("participant" in config) throw new ParticipantError(database.name, TWO_COPIES);
        super(database, withAddress(database, config));
      }
    }
    super({ ...options, Client });
    this.participant = database.name;
    route(this, database, this.options);
  }
}

/** Makes a pool hand out virtual clients inside `Transactions.run`. They do not count towards its limit. */
function route(pool: pg.Pool, database: Database, options: pg.PoolConfig): void {
  const { transactions, name } = database;
  const connect = pool.connect.bind(pool);
  // The driver's types omit this hook.
  const { verify } = options as { readonly verify?: (client: pg.PoolClient, done: (error?: Error) => void) => void };
  let template: VirtualClient | undefined;

  const takeReal = async (): Promise<pg.PoolClient> => {
    const client = await connect();
    const release = client.release.bind(client);
    // A release serves the next caller that waits, whose hooks and new connections do not belong to this caller's run.
    client.release = (error) => transactions.leave(() => release(error));
    return client;
  };

  const takeVirtual = async (tx: DistributedTransaction): Promise<pg.PoolClient> => {
    const idle = tx.idleIn<VirtualClient>(pool);
    const known = idle.pop();
    const client = known ?? (template ??= new VirtualClient(database, withAddress(database, options))).copyFor(tx);
    const { session } = client;
    let isReleased = false;
    const release = (error?: unknown): void => {
      if (isReleased) return;
      isReleased = true;
      void session.reset();
      session.callHooks(() => pool.emit("release", error, client));
      if (!error && options.maxUses !== 1) idle.push(client);
    };
    const pooled = Object.assign(client, { release });
    // As with a real connection, the hooks are not called while the database is down.
    if (
      (options.onConnect ?? verify) !== undefined ||
      pool.listenerCount("connect") + pool.listenerCount("acquire") > 0
    ) {
      await tx.branch(name, "postgres");
      if (known === undefined) await Promise.resolve(options.onConnect?.(pooled));
      session.callHooks(() => {
        if (known === undefined) pool.emit("connect", pooled);
        pool.emit("acquire", pooled);
      });
    }
    if (known === undefined && verify !== undefined) await promisify(verify)(pooled);
    return pooled;
  };

  // The driver declares `connect` once with a callback and once with a promise. One function serves both, which needs a cast.
  pool.connect = ((callback?: (...args: unknown[]) => void) => {
    const tx = transactions.current;
    const withRelease = (error: unknown, client?: { release: () => void }): void =>
      callback!(error ?? undefined, client, client?.release ?? (() => {}));
    // If the pool has been ended, let the driver report its usual error.
    return deliver(tx === undefined || pool.ending ? takeReal() : takeVirtual(tx), callback && withRelease);
  }) as never;
}

/**
 * Throws if the pool's options ask for TLS but the address does not. Branches connect with the address alone, so
 * queries within `run` would be sent unencrypted.
 */
function checkTls(database: Database, options: pg.PoolConfig): void {
  // These clients never connect. They only parse the addresses.
  const { url } = database.transactions.addressOf(database.name)!;
  if (!database.isReplica && (options.ssl || new pg.Client(database.url).ssl) && !new pg.Client(url).ssl) {
    throw missingParameter(database, "sslmode=verify-full");
  }
}

function withAddress({ url, password }: Database, config: pg.ClientConfig): pg.ClientConfig {
  const address = new URL(withPassword(url, password()));
  // The driver would let the URL's list of settings replace the pool's own.
  const settings = [address.searchParams.get("options"), config.options].filter(Boolean);
  if (settings.length > 1) address.searchParams.set("options", settings.join(" "));
  return { ...config, connectionString: address.href };
}
