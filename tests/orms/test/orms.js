/**
 * The same operations in each ORM. Each entry loads its ORM, and resolves to the `scope` that its lines in the guide
 * expect, and to `use`, which returns the operations for one database. A `handle` is a transaction, or the ORM itself
 * (`root`). `options` translates `{ isolationLevel, accessMode }`, and leaves out what the ORM lacks.
 */

import QueryStream from "pg-query-stream";
import { Transactions } from "quorate/transactions";

import { runGuide } from "./guide.js";

export const DRIVERS = "pg and mysql2";
const rowsOf = (result) => result.rows ?? result[0];
const pascalCase = (level) => level?.replace(/(?:^| )(\w)/g, (_, letter) => letter.toUpperCase());
const withReadOnly = ({ isolationLevel, accessMode }) => ({ isolationLevel, readOnly: accessMode === "read only" });
let savepoints = 0;

export const ORMS = {
  [DRIVERS]: async () => ({
    use: (pool, name) => ({
      raw: async (handle, sql) => rowsOf(await handle.query(sql)),
      async transaction(work, { isolationLevel, accessMode } = {}) {
        const client = await (name === "orders" ? pool.connect() : pool.getConnection());
        const level = isolationLevel ? [`SET TRANSACTION ISOLATION LEVEL ${isolationLevel}`] : [];
        const begin = [`START TRANSACTION ${accessMode ?? ""}`, ...level];
        for (const sql of name === "orders" ? begin : begin.toReversed()) await client.query(sql);
        await settle(work(client), (sql) => client.query(sql), "COMMIT", "ROLLBACK").finally(() => client.release());
      },
      stream: (handle, sql) =>
        name === "orders" ? handle.query(new QueryStream(sql)) : handle.connection.query(sql).stream(),
    }),
  }),
  Drizzle: async () => ({
    use: (db) => ({
      raw: async (handle, sql) => rowsOf(await handle.execute(sql)),
      transaction: (work, options) => db.transaction(work, options),
      nested: (handle, work) => handle.transaction(work),
    }),
  }),
  "Prisma 7": async () => ({
    scope: {
      OrdersClient: (await import("@prisma/client")).PrismaClient,
      StockClient: (await import("prisma-mysql")).PrismaClient,
    },
    use: (db) => ({
      raw: async (handle, sql) => handle.$queryRawUnsafe(sql),
      insert: async (handle, id) => handle.item.create({ data: { id } }),
      options: ({ isolationLevel }) => ({ isolationLevel: pascalCase(isolationLevel) }),
      transaction: (work, options) => db.$transaction(work, { ...options, maxWait: 60_000, timeout: 60_000 }),
      nested: (handle, work) => handle.$transaction(work),
    }),
  }),
  async "Prisma 8"() {
    const { int4Column } = await import("@prisma/orm-postgres/adapter/column-types");
    const { defineContract, postgres15, postgresDriver } = await import("@prisma/orm-postgres/contract-builder");
    const contract = defineContract(
      { requiredCapabilities: [...postgres15, ...postgresDriver] },
      ({ field, model }) => ({
        models: { Item: model("Item", { fields: { id: field.column(int4Column).id() } }).sql({ table: "items" }) },
      }),
    );
    const use = (db) => ({
      insert: async (handle, id) => handle.orm.public.Item.create({ id }),
      all: async (handle) => handle.orm.public.Item.all(),
      options: ({ isolationLevel }) => isolationLevel && { isolationLevel: pascalCase(isolationLevel) },
      transaction: (work, options) => db.transaction(work, options),
      nested: (handle, work) => handle.transaction(work),
    });
    return { scope: { contract }, use };
  },
  async Kysely() {
    const { sql } = await import("kysely");
    const use = (db, name) => ({
      raw: async (handle, text) => (await sql.raw(text).execute(handle)).rows,
      insert: (handle, id) => handle.insertInto("items").values({ id }).execute(),
      transaction(work, { isolationLevel, accessMode } = {}) {
        const builder = isolationLevel ? db.transaction().setIsolationLevel(isolationLevel) : db.transaction();
        return (accessMode ? builder.setAccessMode(accessMode) : builder).execute(work);
      },
      stream:
        name === "stock" &&
        ((handle, text) =>
          handle
            .selectFrom(sql.raw(`(${text})`).as("t"))
            .selectAll()
            .stream()),
    });
    return { use };
  },
  Knex: async () => ({
    use: (db, name) => ({
      raw: async (handle, sql) => rowsOf(await handle.raw(sql)),
      insert: async (handle, id) => handle("items").insert({ id }),
      // For both options together, Knex sends MySQL a statement with a syntax error.
      options: (modes) => (name === "stock" && modes.accessMode ? { readOnly: true } : withReadOnly(modes)),
      transaction: (work, options) => db.transaction(work, options),
      nested: (handle, work) => handle.transaction(work),
      stream: (handle, sql) => handle.raw(sql).stream(),
      close: () => db.destroy(),
    }),
  }),
  async TypeORM() {
    const { EntitySchema } = await import("typeorm");
    const Item = new EntitySchema({ name: "items", columns: { id: { type: Number, primary: true } } });
    const use = (db) => ({
      Item,
      root: () => db.manager,
      raw: (handle, sql) => handle.query(sql),
      insert: (handle, id) => handle.insert(Item, { id }),
      options: ({ isolationLevel }) => isolationLevel?.toUpperCase(),
      transaction: (work, level) => (level ? db.transaction(level, work) : db.transaction(work)),
      nested: (handle, work) => handle.transaction(work),
      stream: (handle, sql) => handle.queryRunner.stream(sql),
      subscribe: (event, hook) => db.subscribers.push({ [event]: ({ manager }) => hook(manager) }),
      close: () => db.destroy(),
    });
    return { scope: { entities: [Item] }, use };
  },
  Sequelize: async () => ({
    use(db) {
      db.options.logging = false;
      const Item = db.define("item", { id: { type: "INTEGER", primaryKey: true } }, { timestamps: false });
      return {
        root: () => null,
        raw: async (transaction, sql) => (await db.query(sql, { transaction }))[0],
        insert: (transaction, id) => Item.create({ id }, { transaction }),
        options: ({ isolationLevel }) => ({ isolationLevel: isolationLevel?.toUpperCase() }),
        transaction: (work, options = {}) => db.transaction(options, work),
        nested: (transaction, work) => db.transaction({ transaction }, work),
        afterCommit: (transaction, hook) => transaction.afterCommit(hook),
        close: () => db.close(),
      };
    },
  }),
  async MikroORM() {
    const { EntitySchema } = await import("@mikro-orm/core");
    const properties = { id: { type: "integer", primary: true, autoincrement: false } };
    const Item = new EntitySchema({ name: "Item", tableName: "items", properties });
    const use = (db) => ({
      Item,
      root: () => db.em.fork(),
      raw: (em, sql) => em.execute(sql),
      insert: (em, id) => em.insert(Item, { id }),
      options: withReadOnly,
      transaction: (work, options) => db.em.fork().transactional(work, { ...options }),
      nested: (em, work) => em.transactional(work),
      subscribe: (event, hook) => db.em.getEventManager().registerSubscriber({ [event]: ({ em }) => hook(em) }),
      close: () => db.close(),
    });
    return { scope: { entities: [Item] }, use };
  },
};

/**
 * Sets an ORM up by its lines in the guide. Where it lacks support for a database, the plain driver takes its place.
 * `stock` is listed last, unless `run` gets the option `last: "orders"`.
 */
export async function application(title, options = {}) {
  const { ordersPool, stockPool, ...plain } = await runGuide(DRIVERS);
  const { scope, use } = await ORMS[title]();
  const made = title === DRIVERS ? {} : await runGuide(title, { ordersPool, stockPool, ...scope });
  const [app, participants] = [{}, {}];
  for (const [name, pool] of Object.entries({ orders: ordersPool, stock: stockPool })) {
    const db = made[`${name}Db`] ?? pool;
    const orm = made[name] ?? plain[name];
    app[name] = { ...withDefaults(db, (db === pool ? (await ORMS[DRIVERS]()).use : use)(db, name)), db, orm, pool };
    participants[name] = { url: process.env[`${name.toUpperCase()}_URL`], orm };
  }
  const transactions = new Transactions({ participants, ...options });
  const first = { ...participants.stock, accept: ["early-unlock", "xa-in-binary-log"] };
  let reversed;
  const withOrdersLast = () =>
    (reversed ??= new Transactions({ participants: { stock: first, orders: participants.orders }, ...options }));
  return {
    ...app,
    transactions,
    run: (work, { last, ...own } = {}) =>
      (last === "orders" ? withOrdersLast() : transactions).run(work, { timeoutMs: 60_000, ...own }),
    /** Inserts an item in both databases. */
    both: (tx, id) => app.orders.insert(tx.orders, id).then(() => app.stock.insert(tx.stock, id)),
    /** Most pools wait for their connections here, so a test that has leaked one does not end. */
    async close() {
      await Promise.all([transactions.close(), reversed?.close(), app.orders.close?.(), app.stock.close?.()]);
      await Promise.all([ordersPool.end(), stockPool.end(), made.mariadbPool?.end()]);
    },
  };
}

function withDefaults(db, own) {
  return {
    root: () => db,
    options: (options) => options,
    insert: (handle, id) => own.raw(handle, `INSERT INTO items (id) VALUES (${id})`),
    all: (handle) => own.raw(handle, "SELECT id FROM items"),
    async nested(handle, work) {
      const savepoint = `SAVEPOINT s${savepoints++}`;
      await own.raw(handle, savepoint);
      await settle(work(handle), (sql) => own.raw(handle, sql), `RELEASE ${savepoint}`, `ROLLBACK TO ${savepoint}`);
    },
    ...own,
  };
}

async function settle(work, send, commit, rollback) {
  await work.catch((error) => send(rollback).then(() => Promise.reject(error)));
  await send(commit);
}
