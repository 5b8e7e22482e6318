/**
 * Compiles only if each handle has exactly its ORM's own type. The test of the guides' types runs the compiler on it.
 */

import type { MikroORM } from "@mikro-orm/postgresql";
import type { Prisma, PrismaClient } from "@prisma/client";
import { defineContract, postgres15, postgresDriver } from "@prisma/orm-postgres/contract-builder";
import postgres from "@prisma/orm-postgres/runtime";
import type { MySql2Database } from "drizzle-orm/mysql2";
import type { NodePgDatabase } from "drizzle-orm/node-postgres";
import type { Knex } from "knex";
import type { Kysely, Transaction as KyselyTransaction } from "kysely";
import type mysql from "mysql2/promise";
import type pg from "pg";
import * as q from "quorate/transactions";
import { type Sequelize, Transaction } from "sequelize";
import type { DataSource, EntityManager } from "typeorm";

type Tables = { items: { id: number } };
type Own<Db extends { transaction(work: never): unknown }> = Parameters<Db["transaction"]>[0] extends (
  tx: infer Tx,
) => unknown
  ? Tx
  : never;
type Same<A, B> = 0 extends 1 & A ? false : [A, B] extends [B, A] ? true : false;
declare function given<T>(): T;
declare function holds<_Claims extends true[]>(): void;

const [url, pool] = ["", given<pg.Pool>()];
const contract = defineContract({ requiredCapabilities: [...postgres15, ...postgresDriver] }, () => ({ models: {} }));
const prisma8 = postgres({ contract, pg: pool });
const extended = given<PrismaClient>().$extends({ model: { item: { seven: (): number => 7 } } });
const participants = {
  pg: { url, orm: q.fromPg(pool) },
  mysql: { url, orm: q.fromMysql2(given<mysql.Pool>()) },
  drizzle: { url, orm: q.fromDrizzle(given<NodePgDatabase>()) },
  drizzle2: { url, orm: q.fromDrizzle(given<MySql2Database>()) },
  prisma: { url, orm: q.fromPrisma(given<PrismaClient>(), pool) },
  extended: { url, orm: q.fromPrisma(extended, pool) },
  prisma8: { url, orm: q.fromPrisma(prisma8, pool) },
  kysely: { url, orm: q.fromKysely(given<Kysely<Tables>>(), pool) },
  knex: { url, orm: q.fromKnex(given<Knex>()) },
  typeorm: { url, orm: q.fromTypeOrm(given<DataSource>()) },
  ambient: { url, orm: q.fromTypeOrm(given<DataSource>()).openWith((work) => work(given<EntityManager>())) },
  sequelize: { url, orm: q.fromSequelize(given<Sequelize>()) },
  mikro: { url, orm: q.fromMikroOrm(given<MikroORM>()) },
  billing: "http://billing",
};
const transactions = new q.Transactions({ participants });

const result = await transactions.run(
  async (tx) => {
    holds<[Same<typeof tx.pg, pg.PoolClient>, Same<typeof tx.mysql, mysql.PoolConnection>]>();
    holds<[Same<typeof tx.drizzle, Own<NodePgDatabase>>, Same<typeof tx.drizzle2, Own<MySql2Database>>]>();
    holds<[Same<typeof tx.prisma, Prisma.TransactionClient>]>();
    await prisma8.transaction(async (own) => holds<[Same<typeof tx.prisma8, typeof own>]>());
    holds<[Same<typeof tx.kysely, KyselyTransaction<Tables>>, Same<typeof tx.knex, Knex.Transaction>]>();
    holds<[Same<typeof tx.typeorm, EntityManager>, Same<typeof tx.ambient, EntityManager>]>();
    holds<[Same<typeof tx.sequelize, Transaction>, Same<typeof tx.mikro, MikroORM["em"]>]>();
    return tx.extended.item.seven();
  },
  {
    with: {
      pg: { accessMode: "read only" },
      drizzle: { deferrable: true },
      prisma: { isolationLevel: "Serializable" },
      prisma8: { isolationLevel: "Serializable" },
      kysely: { isolationLevel: "serializable" },
      knex: { readOnly: true },
      typeorm: "SERIALIZABLE",
      sequelize: { isolationLevel: Transaction.ISOLATION_LEVELS.SERIALIZABLE },
      mikro: { readOnly: true },
    },
  },
);
const keyed = await transactions.run(async () => 7, { key: "" });
holds<[Same<typeof result, number>, Same<typeof keyed, number | undefined>]>();

// Adapters keep their types when they are written within the constructor's argument.
await new q.Transactions({
  participants: {
    a: { url, orm: q.fromTypeOrm(given<DataSource>()).openWith((work) => work(given<EntityManager>())) },
    b: { url, orm: q.fromKnex(given<Knex>()) },
  },
}).run(async (tx) => holds<[Same<typeof tx.a, EntityManager>, Same<typeof tx.b, Knex.Transaction>]>(), {
  with: { b: { readOnly: true } },
});
// Code that only closes the object or reads its metrics need not know the participants.
export const untyped: q.Transactions = transactions;

await transactions.run(({ knex }) => knex("items"), { using: ["knex", "pg"] });
// @ts-expect-error This run has no such handle.
await transactions.run(async (tx) => tx.pg, { using: ["knex"] });
// @ts-expect-error The function needs all handles.
await transactions.run(async (_: q.DistributedTransaction<typeof participants>) => {}, { using: ["knex"] });
// @ts-expect-error A service has no handle.
await transactions.run(async (tx) => tx.billing);
// @ts-expect-error TypeORM writes its levels in capitals.
await transactions.run(async () => {}, { with: { typeorm: "serializable" } });
// @ts-expect-error Sequelize has no such option.
await transactions.run(async () => {}, { with: { sequelize: { level: 1 } } });
