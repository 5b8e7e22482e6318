import { drizzle } from "drizzle-orm/node-postgres";
import { integer, pgTable, text } from "drizzle-orm/pg-core";

import { createPool } from "./pg.js";

const wallets = pgTable("wallets", { id: integer(), cents: integer() });
const topups = pgTable("topups", { id: text() });

export function open(url, flaw) {
  const db = drizzle(createPool(url));
  return (id, cents) =>
    db.transaction(async (tx) => {
      if ((await tx.insert(topups).values({ id }).onConflictDoNothing()).rowCount === 0) return;
      const query = tx.select().from(wallets);
      const [wallet] = await (flaw === "no row lock" ? query : query.for("update"));
      await tx.update(wallets).set({ cents: wallet.cents + cents });
    });
}
