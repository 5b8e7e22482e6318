/**
 * Within `Transactions.run`, an ORM's `COMMIT` only ends a savepoint, but the ORM cannot know that and calls its
 * after-commit hooks. This file moves those hooks to the real commit. It recognises each ORM by its shape, so that none
 * of them is a dependency.
 */

import { DRIVERS } from "../pools/database.ts";
import { type ConnectionManager, routeSequelize } from "../pools/sequelize.ts";
import type { DistributedTransaction } from "./transaction.ts";
import type { Transactions } from "./transactions.ts";

interface SequelizeTransaction {
  afterCommit(hook: (transaction: SequelizeTransaction) => unknown): void;
}

interface Sequelize {
  readonly options: { readonly dialectModule?: object };
  readonly connectionManager: ConnectionManager;
  transaction(...args: unknown[]): Promise<unknown>;
}

interface QueryRunner {
  readonly broadcaster: { broadcast(event: string, ...args: unknown[]): Promise<void> };
  readonly isTransactionActive: boolean;
  isReleased: boolean;
  data: object;
  release(): Promise<void>;
}

interface DataSource {
  createQueryRunner(...args: unknown[]): QueryRunner;
}

interface MikroBroadcaster {
  dispatchEvent(event: string, transaction: unknown): Promise<void>;
}

interface MikroConnection {
  begin(options?: { readonly ctx?: object }): Promise<object>;
  commit(ctx: object, broadcaster?: MikroBroadcaster, ...args: unknown[]): Promise<void>;
}

interface MikroOrm {
  readonly em: { getConnection(type: "write"): MikroConnection };
}

/**
 * Makes an ORM's after-commit hooks wait for the commit of the surrounding `transactions.run`. They do not run if it
 * aborts. Outside `run` nothing changes. Call it once for each ORM, when the application starts. Until then, `run`
 * refuses the queries that the ORM sends through `pgDriver` or `mysqlDriver`. Sequelize always needs this call, because it also lets
 * Sequelize's own pool serve runs.
 * @param orm - An instance of Sequelize (`transaction.afterCommit`), a `DataSource` of TypeORM or an instance of MikroORM
 *   (`afterTransactionCommit` of their subscribers). The other ORMs have no such hooks.
 * @returns `orm`
 * @throws TypeError if `orm` is none of these
 * @example
 * const sequelize = deferCommitHooks(transactions, new Sequelize(options));
 */
export function deferCommitHooks<Orm extends object>(transactions: Transactions, orm: Orm): Orm {
  // The casts are safe because each follows a check for a member that only this ORM has.
  if ("getQueryInterface" in orm) inSequelize(transactions, orm as unknown as Sequelize);
  else if ("createQueryRunner" in orm) inTypeOrm(transactions, orm as DataSource);
  else if ("em" in orm) inMikroOrm(transactions, orm as MikroOrm);
  else {
    throw new TypeError(
      "deferCommitHooks needs an instance of Sequelize or MikroORM, or a DataSource of TypeORM; with other libraries, use transactions.afterCommit()",
    );
  }
  for (const driver of driversOf(orm)) {
    const state = DRIVERS.get(Object(driver));
    if (state !== undefined) state.hasEarlyHooks = false;
  }
  return orm;
}

/** Returns the values from an ORM's options that may be one of our driver modules, or its class `Client`. */
function driversOf(orm: object): readonly unknown[] {
  const { options = {}, config } = orm as {
    options?: Record<string, unknown>;
    config?: { get?(name: string): unknown };
  };
  return [options["driver"], options["dialectModule"], Object(config?.get?.("driverOptions")).Client];
}

function inSequelize(transactions: Transactions, sequelize: Sequelize): void {
  if (DRIVERS.has(Object(sequelize.options.dialectModule))) routeSequelize(transactions, sequelize.connectionManager);
  const begin = sequelize.transaction.bind(sequelize);
  sequelize.transaction = async (...args) => {
    const tx = transactions.current;
    if (tx === undefined) return begin(...args);
    const adopt = (transaction: SequelizeTransaction): SequelizeTransaction => {
      const register = transaction.afterCommit.bind(transaction);
      // Register a wrapper with Sequelize, which passes the hook on to `tx` when it runs. Only Sequelize knows whether
      // its own transaction commits.
      transaction.afterCommit = (hook) => register(() => tx.addHook(() => hook.call(transaction, transaction), false));
      return transaction;
    };
    const index = args.findIndex((each) => typeof each === "function");
    if (index < 0) return adopt((await begin(...args)) as SequelizeTransaction);
    const work = args[index] as (transaction: SequelizeTransaction) => unknown;
    return begin(...args.slice(0, index), (each: SequelizeTransaction) => work(adopt(each)));
  };
}

function inTypeOrm(transactions: Transactions, dataSource: DataSource): void {
  const create = dataSource.createQueryRunner.bind(dataSource);
  dataSource.createQueryRunner = (...options) => {
    const runner = create(...options);
    const broadcast = runner.broadcaster.broadcast.bind(runner.broadcaster);
    /** The Quorate transaction in which this query runner's outermost TypeORM transaction began. */
    let tx: DistributedTransaction | undefined;
    let isOpen = false;
    runner.broadcaster.broadcast = async (event, ...args) => {
      if (event === "AfterTransactionStart" && !isOpen) tx = transactions.current;
      if (event.startsWith("AfterTransaction")) isOpen = runner.isTransactionActive;
      if (event !== "AfterTransactionCommit" || tx === undefined) return broadcast(event, ...args);
      const { data } = runner;
      return tx.addHook(() => withRunner(runner, data, () => broadcast(event, ...args)), false);
    };
    return runner;
  };
}

/**
 * Makes a query runner of TypeORM usable again for the time of a hook. Subscribers may query through it, and often use it
 * as the key of their own state, so it must be the same object as in the transaction.
 */
async function withRunner(runner: QueryRunner, data: object, hook: () => Promise<void>): Promise<void> {
  await runner.release();
  const unconnected = { databaseConnection: undefined, databaseConnectionPromise: undefined };
  Object.assign(runner, unconnected, { isReleased: false, data });
  try {
    await hook();
  } finally {
    await runner.release();
  }
}

function inMikroOrm(transactions: Transactions, { em }: MikroOrm): void {
  const connection = em.getConnection("write");
  const [begin, commit] = [connection.begin.bind(connection), connection.commit.bind(connection)];
  /**
   * For each MikroORM transaction, the Quorate transaction in which it began. A nested one has that of its outermost
   * transaction.
   */
  const runs = new WeakMap<object, DistributedTransaction | undefined>();
  connection.begin = async (options) => {
    const tx = options?.ctx === undefined ? transactions.current : runs.get(options.ctx);
    const ctx = await begin(options);
    runs.set(ctx, tx);
    return ctx;
  };
  connection.commit = (ctx, broadcaster, ...args) => {
    const tx = runs.get(ctx);
    if (tx === undefined || broadcaster === undefined) return commit(ctx, broadcaster, ...args);
    const dispatchEvent: MikroBroadcaster["dispatchEvent"] = async (event, transaction) => {
      const dispatch = () => broadcaster.dispatchEvent(event, transaction);
      return event === "afterTransactionCommit" ? tx.addHook(dispatch, false) : dispatch();
    };
    return commit(ctx, { dispatchEvent }, ...args);
  };
}
