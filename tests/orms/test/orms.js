/**
 * The same operations in each ORM. `scope` has the names that the ORM's lines in the guide expect. `handle` is the ORM or
 * its transaction; `nested` is given only if it differs from `transaction`. `at` runs a transaction at an isolation level,
 * which is written in lower case. `lock` locks an item until its transaction ends.
 */

import { EntitySchema as MikroSchema, LockMode } from "@mikro-orm/core";
import { int4Column, timestamptzJsDateColumn } from "@prisma/orm-postgres/adapter/column-types";
import { defineContract, postgres15, postgresDriver } from "@prisma/orm-postgres/contract-builder";
import * as mysqlCore from "drizzle-orm/mysql-core";
import * as pgCore from "drizzle-orm/pg-core";
import { sql } from "drizzle-orm";
import { DataTypes } from "sequelize";
import { EntitySchema } from "typeorm";

const drizzleTables = {
  orders: pgCore.pgTable("items", { id: pgCore.integer(), at: pgCore.timestamp({ withTimezone: true }) }),
  stock: mysqlCore.mysqlTable("items", { id: mysqlCore.int(), at: mysqlCore.datetime() }),
};
const typeOrmItem = new EntitySchema({
  name: "items",
  columns: { id: { type: Number, primary: true }, at: { type: Date, nullable: true } },
});
const mikroItem = new MikroSchema({
  name: "Item",
  tableName: "items",
  properties: {
    id: { type: "integer", primary: true, autoincrement: false },
    at: { type: "datetime", nullable: true },
  },
});
const contract = defineContract({ requiredCapabilities: [...postgres15, ...postgresDriver] }, ({ field, model }) => {
  const fields = { id: field.column(int4Column).id(), at: field.column(timestamptzJsDateColumn).optional() };
  return { models: { Item: model("Item", { fields }).sql({ table: "items" }) } };
});
let savepoints = 0;

export const ORMS = {
  "Prisma 8": {
    scope: { contract },
    use: (db) => ({
      root: () => db,
      insert: (handle, item) => handle.orm.public.Item.create(item),
      all: (handle) => handle.orm.public.Item.all(),
      transaction: (handle, work) => handle.transaction(work),
      at: (level, work) => db.transaction(work, { isolationLevel: pascalCase(level) }),
      lock: (handle, id) => handle.orm.public.Item.where({ id }).updateAndCount({ at: new Date() }),
      close: () => db.close(),
    }),
  },
  "Prisma 7": {
    use: (db) => ({
      root: () => db,
      insert: (handle, item) => handle.item.create({ data: item }),
      all: (handle) => handle.item.findMany(),
      transaction: (handle, work) => handle.$transaction(work),
      at: (level, work) => db.$transaction(work, { isolationLevel: pascalCase(level) }),
      lock: (handle, id) => handle.$queryRawUnsafe(locking(id)),
      close: () => db.$disconnect(),
    }),
  },
  Drizzle: {
    use: (db, name) => ({
      root: () => db,
      insert: (handle, item) => handle.insert(drizzleTables[name]).values(item),
      all: (handle) => handle.select().from(drizzleTables[name]),
      transaction: (handle, work) => handle.transaction(work),
      at: (isolationLevel, work) => db.transaction(work, { isolationLevel }),
      lock: (handle, id) =>
        handle
          .select()
          .from(drizzleTables[name])
          .where(sql`id = ${id}`)
          .for("update"),
      close: () => (name === "orders" ? db.$client : db.$client.promise()).end(),
    }),
  },
  Kysely: {
    use: (db) => ({
      root: () => db,
      insert: (handle, item) => handle.insertInto("items").values(item).execute(),
      all: (handle) => handle.selectFrom("items").selectAll().execute(),
      transaction: async (handle, work) => {
        const trx = await handle.startTransaction().execute();
        return settle(
          work(trx),
          () => trx.commit().execute(),
          () => trx.rollback().execute(),
        );
      },
      nested: async (trx, work) => {
        const name = `s${savepoints++}`;
        const inner = await trx.savepoint(name).execute();
        return settle(
          work(inner),
          () => inner.releaseSavepoint(name).execute(),
          () => inner.rollbackToSavepoint(name).execute(),
        );
      },
      at: (level, work) => db.transaction().setIsolationLevel(level).execute(work),
      lock: (handle, id) => handle.selectFrom("items").select("id").where("id", "=", id).forUpdate().execute(),
      close: () => db.destroy(),
    }),
  },
  Knex: {
    use: (db, name) => ({
      root: () => db,
      insert: (handle, item) => handle("items").insert(item),
      all: (handle) => handle("items"),
      transaction: (handle, work) => handle.transaction(work),
      at: (isolationLevel, work) => db.transaction(work, { isolationLevel }),
      lock: (handle, id) => handle("items").where({ id }).forUpdate(),
      close: () => {
        const pool = db.client.config.connectionPool;
        return (name === "orders" ? pool : pool.promise()).end();
      },
    }),
  },
  TypeORM: {
    scope: { entities: [typeOrmItem] },
    use: (db) => ({
      root: () => db.manager,
      insert: (handle, item) => handle.save(typeOrmItem, { ...item }),
      // Unlike `save`, this does not read before it writes.
      blindInsert: (handle, item) => handle.insert(typeOrmItem, item),
      all: (handle) => handle.find(typeOrmItem),
      transaction: (handle, work) => handle.transaction(work),
      at: (level, work) => db.transaction(level.toUpperCase(), work),
      lock: (handle, id) => handle.find(typeOrmItem, { where: { id }, lock: { mode: "pessimistic_write" } }),
      close: () => db.destroy(),
    }),
  },
  Sequelize: {
    parameters: { flags: "-FOUND_ROWS" },
    use: (db) => {
      db.options.logging = false;
      const columns = { id: { type: DataTypes.INTEGER, primaryKey: true }, at: DataTypes.DATE };
      const Item = db.define("item", columns, { timestamps: false });
      return {
        root: () => undefined,
        insert: (transaction, item) => Item.create(item, { transaction }),
        all: (transaction) => Item.findAll({ transaction, raw: true }),
        transaction: (transaction, work) => db.transaction({ transaction }, work),
        at: (level, work) => db.transaction({ isolationLevel: level.toUpperCase() }, work),
        lock: (transaction, id) => Item.findByPk(id, { transaction, lock: true }),
        close: () => db.close(),
      };
    },
  },
  MikroORM: {
    scope: { entities: [mikroItem] },
    use: (db) => ({
      root: () => db.em.fork(),
      insert: (em, item) => em.persist(em.create(mikroItem, item)).flush(),
      all: async (em) => (await em.findAll(mikroItem)).map(({ id, at }) => ({ id, at })),
      transaction: (em, work) => em.transactional(work, { clear: true }),
      at: (isolationLevel, work) => db.em.fork().transactional(work, { isolationLevel }),
      lock: (em, id) => em.findOne(mikroItem, id, { lockMode: LockMode.PESSIMISTIC_WRITE }),
      close: () => db.close(),
    }),
  },
};

function locking(id) {
  return `SELECT id FROM items WHERE id = ${id} FOR UPDATE`;
}

function pascalCase(level) {
  return level.replace(/(?:^| )(\w)/g, (_, letter) => letter.toUpperCase());
}

async function settle(work, commit, rollback) {
  try {
    await work;
  } catch (error) {
    await rollback();
    throw error;
  }
  await commit();
}
