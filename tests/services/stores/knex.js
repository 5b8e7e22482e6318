import knex from "knex";

export function open(connection, flaw) {
  const db = knex({ client: "pg", connection });
  return (id, cents) =>
    db.transaction(async (tx) => {
      if ((await tx("topups").insert({ id }).onConflict().ignore()).rowCount === 0) return;
      const [wallet] = await (flaw === "no row lock" ? tx("wallets") : tx("wallets").forUpdate());
      await tx("wallets").update({ cents: wallet.cents + cents });
    });
}
