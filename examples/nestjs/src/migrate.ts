// Runs the migrations as a user who may create tables. The application's own role gets no such right.

import { schemaStatements } from "quorate/schema";
import { DataSource, type MigrationInterface, type QueryRunner } from "typeorm";

const { ORDERS_ADMIN_URL = "", STOCK_ADMIN_URL = "", APP_ROLE = "app" } = process.env;

async function migrate(type: "postgres" | "mysql", url: string, own: readonly string[]) {
  class CreateShop1767225600000 implements MigrationInterface {
    async up(runner: QueryRunner) {
      // Quorate's tables have a schema of their own, so `migration:generate` will never propose to drop them.
      for (const sql of [...own, ...schemaStatements("transactions", url, { grant: APP_ROLE })])
        await runner.query(sql);
    }

    async down() {
      throw new Error("the first migration cannot be reverted");
    }
  }
  const database = await new DataSource({ type, url, migrations: [CreateShop1767225600000] }).initialize();
  // TypeORM takes no lock, so instances that start together would all run the migration. Ours lasts until `destroy`.
  const session = database.createQueryRunner();
  await session.query(type === "postgres" ? "SELECT pg_advisory_lock(hashtext('shop'))" : "DO GET_LOCK('shop', 86400)");
  await database.runMigrations();
  await session.release();
  await database.destroy();
}

await migrate("postgres", ORDERS_ADMIN_URL, [
  "CREATE TABLE orders (id text PRIMARY KEY, item text NOT NULL)",
  `GRANT SELECT, INSERT ON orders TO ${APP_ROLE}`,
]);
await migrate("mysql", STOCK_ADMIN_URL, [
  "CREATE TABLE stock (item varchar(40) PRIMARY KEY, count int NOT NULL)",
  "INSERT INTO stock VALUES ('lamp', 100)",
  `GRANT SELECT, UPDATE ON stock TO ${APP_ROLE}`,
]);
