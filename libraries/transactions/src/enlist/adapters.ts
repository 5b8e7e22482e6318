/**
 * All that is specific to an ORM: where its pool is, and how it runs a function in a transaction. The parameters
 * describe only the members that we call, so the handles get their types from the application's own version of the ORM.
 */

import { MAX_TIMEOUT_MS } from "@quorate/commit/ledger";
import { checkOptionNames } from "@quorate/kernel";

import { type Open, Orm, type Work } from "./orm.ts";
import { wrapDriverPool, wrapOrmPool } from "./pools.ts";

type DriverPool = { readonly connect: unknown; readonly totalCount: number } | { readonly getConnection: unknown };

const LEVELS = ["read uncommitted", "read committed", "repeatable read", "serializable"] as const;
const ACCESS_MODES = ["read only", "read write"] as const;

/** The options of a transaction with `pg`, `mysql2` or Kysely. Each one defaults to the session's setting. */
export interface SqlTransactionOptions {
  readonly isolationLevel?: (typeof LEVELS)[number] | undefined;
  readonly accessMode?: (typeof ACCESS_MODES)[number] | undefined;
}

interface PooledConnection {
  query(sql: string): Promise<unknown>;
  release(): void;
}

interface PgPool<Client> {
  connect(): Promise<Client>;
  connect(callback: never): void;
}

interface MysqlPool<Connection> {
  getConnection(): Promise<Connection>;
}

interface TypeOrmSource<Handle, Level> {
  readonly driver: object;
  transaction(work: Work<Handle>): Promise<unknown>;
  transaction(level: Level, work: Work<Handle>): Promise<unknown>;
}

interface SequelizeInstance<Handle, Options> {
  readonly connectionManager: object;
  transaction(options: object, work: Work<NoInfer<Handle>>): Promise<unknown>;
  transaction(options?: Options): Promise<Handle>;
}

interface KyselyBuilder<Handle> {
  setIsolationLevel(level: (typeof LEVELS)[number]): KyselyBuilder<Handle>;
  setAccessMode(mode: (typeof ACCESS_MODES)[number]): KyselyBuilder<Handle>;
  execute(work: Work<Handle>): Promise<unknown>;
}

interface MikroManager {
  flush(): Promise<void>;
  fork(): MikroManager;
  isInTransaction(): boolean;
  getUnitOfWork(useContext: false): {
    computeChangeSets(): void;
    getChangeSets(): { payload: object; meta: { properties: object } }[];
    getCollectionUpdates(): unknown[];
  };
  transactional(work: never, options?: object): Promise<unknown>;
  getConnection(type: "write"): { getNativeClient(): Promise<unknown> };
}

/**
 * Enlists a pool of `pg`. The handle is one of its clients, which `run` releases for you.
 * @throws TypeError unless `pool` is a pool
 * @example
 * const orders = { url, orm: fromPg(new pg.Pool({ connectionString: url })) };
 */
export function fromPg<Client extends PooledConnection>(pool: PgPool<Client>): Orm<Client, SqlTransactionOptions> {
  return onPool("fromPg", pool, (work, options) => transact([`BEGIN ${modesOf(options)}`], pool.connect(), work));
}

/**
 * Enlists a pool of `mysql2/promise`. The handle is one of its connections, which `run` releases for you.
 * @throws TypeError unless `pool` is such a pool
 * @example
 * const stock = { url, orm: fromMysql2(mysql.createPool(url)) };
 */
export function fromMysql2<Connection extends PooledConnection>(
  pool: MysqlPool<Connection>,
): Orm<Connection, SqlTransactionOptions> {
  if (member(pool, "pool") === undefined)
    throw new TypeError("fromMysql2 needs a pool of mysql2/promise, or pool.promise()");
  return onPool("fromMysql2", pool, (work, options) => {
    const modes = modesOf(options);
    return transact(modes === "" ? ["BEGIN"] : [`SET TRANSACTION ${modes}`, "BEGIN"], pool.getConnection(), work);
  });
}

/**
 * Enlists Drizzle. The handle and the options are those of `db.transaction`.
 * @throws TypeError unless `db` uses a pool of `pg` or `mysql2`
 * @example
 * const orders = { url, orm: fromDrizzle(db) };
 */
export function fromDrizzle<Handle, Options>(db: { transaction: Open<Handle, Options> }): Orm<Handle, Options> {
  const pool = member(member(db, "$primary") ?? db, "$client");
  return onPool("fromDrizzle", pool, (work, options) => db.transaction(work, options));
}

/**
 * Enlists Kysely. The handle is its `Transaction`.
 * @param pool - The pool that you gave to Kysely's dialect.
 * @throws TypeError unless `pool` is a pool
 * @example
 * const orders = { url, orm: fromKysely(db, pool) };
 */
export function fromKysely<Handle>(
  db: { transaction(): KyselyBuilder<Handle> },
  pool: DriverPool,
): Orm<Handle, SqlTransactionOptions> {
  return onPool("fromKysely", pool, (work, options = {}) => {
    const { isolationLevel, accessMode } = checked(options);
    const builder = isolationLevel ? db.transaction().setIsolationLevel(isolationLevel) : db.transaction();
    return (accessMode ? builder.setAccessMode(accessMode) : builder).execute(work);
  });
}

/**
 * Enlists Prisma 7 or 8. The handle and the options are those of an interactive transaction. The run's `timeoutMs`
 * takes the place of Prisma 7's `maxWait` and `timeout`, unless you pass them in `with`.
 * @param pool - The pool of `pg` or `mariadb` that you gave to Prisma.
 * @throws TypeError unless `pool` is a pool
 * @example
 * const orders = { url, orm: fromPrisma(prisma, pool) };
 */
export function fromPrisma<Handle, Options>(
  db: { $transaction: Open<Handle, Options> } | { transaction: Open<Handle, Options> },
  pool: DriverPool,
): Orm<Handle, Options> {
  const wrapped = wrapDriverPool("fromPrisma", pool);
  if (!("$transaction" in db))
    return new Orm({ pool: () => wrapped, open: db.transaction.bind(db), needsRealConnection: true });
  // Prisma 7's few seconds would also have to cover the waits for the other databases' connections.
  const patient = { maxWait: 2 * MAX_TIMEOUT_MS, timeout: 2 * MAX_TIMEOUT_MS };
  return onPool("fromPrisma", pool, (work, options) => db.$transaction(work, Object.assign({}, patient, options)));
}

/**
 * Enlists a `DataSource` of TypeORM, which must be initialized before the first run. The handle is an `EntityManager`,
 * and the option is an isolation level.
 * @example
 * const stock = { url, orm: fromTypeOrm(dataSource) };
 */
export function fromTypeOrm<Handle, Level>(dataSource: TypeOrmSource<Handle, Level>): Orm<Handle, Level> {
  return new Orm({
    pool() {
      const pool = ["master", "poolCluster", "pool"].map((name) => member(dataSource.driver, name)).find(Boolean);
      if (pool === undefined) throw new TypeError("fromTypeOrm needs a DataSource that is initialized");
      return wrapDriverPool("fromTypeOrm", pool);
    },
    open: (work, level) => (level ? dataSource.transaction(level, work) : dataSource.transaction(work)),
  });
}

/**
 * Enlists Knex. The handle and the options are those of `knex.transaction`.
 * @throws TypeError unless `knex` is an instance of Knex, and not one of its transactions
 * @example
 * const stock = { url, orm: fromKnex(db) };
 */
export function fromKnex<Handle, Options>(knex: {
  readonly client: unknown;
  transaction: Open<Handle, Options>;
}): Orm<Handle, Options> {
  if (member(knex, "isTransaction")) throw new TypeError("fromKnex needs Knex itself, and not one of its transactions");
  const wrapped = wrapOrmPool("fromKnex", knex.client, "acquireConnection", "releaseConnection");
  // Knex writes into its options, so it gets a copy.
  return new Orm({ pool: () => wrapped, open: (work, options) => knex.transaction(work, options && { ...options }) });
}

/**
 * Enlists Sequelize. The handle is the `Transaction` that you pass to your queries, and the options are those of
 * `sequelize.transaction`.
 * @throws TypeError unless `sequelize` is an instance of Sequelize 6
 * @example
 * const stock = { url, orm: fromSequelize(sequelize) };
 */
export function fromSequelize<Handle, Options>(sequelize: SequelizeInstance<Handle, Options>): Orm<Handle, Options> {
  const { connectionManager: manager } = sequelize;
  const wrapped = wrapOrmPool("fromSequelize", manager, "getConnection", "releaseConnection", "destroyConnection");
  return new Orm({
    pool: () => wrapped,
    open: (work, options) => sequelize.transaction({ ...options }, work),
    isAmbient: member(sequelize.constructor, "_cls") !== undefined,
    votesEarly: true,
  });
}

/**
 * Enlists MikroORM. The handle and the options are those of `em.transactional`. With `retry`, `clear` is always true.
 * @param pool - Needed only if you gave MikroORM a dialect with a pool of your own.
 * @example
 * const orders = { url, orm: fromMikroOrm(orm) };
 */
export function fromMikroOrm<Manager extends MikroManager>(
  orm: { readonly em: Manager },
  pool?: DriverPool,
): Orm<Manager, Parameters<Manager["transactional"]>[1]> {
  return new Orm({
    pool: async () => wrapDriverPool("fromMikroOrm", pool ?? (await orm.em.getConnection("write").getNativeClient())),
    open(work, options) {
      const flushedWork = async (fork: Manager): Promise<void> => {
        await work(fork);
        // The run has flushed. Skip the flush that follows, whose hooks would be outside the other databases'
        // transactions.
        fork.flush = async () => void Reflect.deleteProperty(fork, "flush");
      };
      // Within another transaction, MikroORM would only set a savepoint. Its REQUIRES_NEW does not help, because that
      // suspends the other transaction, which may belong to a request that is still running.
      const em = orm.em.isInTransaction() ? orm.em.fork() : orm.em;
      // The cast is safe because a fork has its parent's type.
      return em.transactional(flushedWork as never, { ...options });
    },
    flush: (handle) => Object(handle).flush(),
    unsaved(handle) {
      const fork: Manager = Object(handle);
      const uow = fork.getUnitOfWork(false);
      uow.computeChangeSets();
      // Fields count too, because an after-hook may have left an entity changed, as one that decrypts a column does. A
      // field with `onUpdate` does not count, because the computation itself changes it.
      const fields = uow
        .getChangeSets()
        .flatMap(({ payload, meta }) =>
          Object.keys(payload).filter((key) => !member(member(meta.properties, key), "onUpdate")),
        );
      return uow.getChangeSets().length + fields.length + uow.getCollectionUpdates().length;
    },
    optionsForRetry(options) {
      if (member(options, "clear") === false) throw new TypeError("retry cannot be combined with clear: false");
      return { ...Object(options), clear: true };
    },
  });
}

function onPool<Handle, Options>(caller: string, pool: unknown, open: Open<Handle, Options>): Orm<Handle, Options> {
  const wrapped = wrapDriverPool(caller, pool);
  return new Orm({ pool: () => wrapped, open });
}

/**
 * Begins a transaction on a plain driver's connection, calls the work, and then commits or rolls back, as an ORM would.
 */
async function transact<Connection extends PooledConnection>(
  begin: readonly string[],
  connecting: Promise<Connection>,
  work: Work<Connection>,
): Promise<void> {
  const connection = await connecting;
  try {
    for (const sql of begin) await connection.query(sql);
    await work(connection);
    await connection.query("COMMIT");
  } catch (error) {
    await connection.query("ROLLBACK");
    throw error;
  } finally {
    connection.release();
  }
}

function modesOf(options: SqlTransactionOptions | undefined): string {
  if (options === undefined) return "";
  const { isolationLevel, accessMode } = checked(options);
  return [isolationLevel && `isolation level ${isolationLevel}`, accessMode].filter(Boolean).join(", ");
}

function checked(options: SqlTransactionOptions): SqlTransactionOptions {
  checkOptionNames(options, { isolationLevel: true, accessMode: true });
  const { isolationLevel = LEVELS[0], accessMode = ACCESS_MODES[0] } = options;
  if (!LEVELS.includes(isolationLevel)) throw new RangeError(`isolationLevel must be one of: ${LEVELS.join(", ")}`);
  if (!ACCESS_MODES.includes(accessMode)) throw new RangeError(`accessMode must be one of: ${ACCESS_MODES.join(", ")}`);
  return options;
}

function member(owner: unknown, name: string): unknown {
  return Reflect.get(Object(owner), name);
}
