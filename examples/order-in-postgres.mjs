// An order is stored in one PostgreSQL database and taken from the stock in another: both happen, or neither.
// There is no cluster. Give two scratch databases, one of them with `max_prepared_transactions` above 0,
// and their password in PGPASSWORD.
//
//     npm install quorate pg
//     node order-in-postgres.mjs postgres://app@localhost/orders postgres://app@localhost/stock

import { Transactions } from "quorate/transactions";

const [orders, stock] = process.argv.slice(2);
const transactions = new Transactions({ participants: { orders, stock } });
await transactions.run(async (tx) => {
  await tx.postgres("orders").query("CREATE TABLE example_orders (customer text)");
  await tx.postgres("stock").query("CREATE TABLE example_stock (lamps int CHECK (lamps >= 0))");
  await tx.postgres("stock").query("INSERT INTO example_stock VALUES (2)");
});

async function order(customer) {
  await transactions.run(async (tx) => {
    await tx.postgres("orders").query("INSERT INTO example_orders VALUES ($1)", [customer]);
    await tx.postgres("stock").query("UPDATE example_stock SET lamps = lamps - 1"); // fails if none is left
  });
}

const results = await Promise.allSettled(["ada", "bob", "eve"].map(order));
console.log(`refused: ${results.filter(({ status }) => status === "rejected").length}`);
const summary = await transactions.run(async (tx) => {
  const { rowCount } = await tx.postgres("orders").query("SELECT FROM example_orders");
  const { rows } = await tx.postgres("stock").query("SELECT lamps FROM example_stock");
  await tx.postgres("orders").query("DROP TABLE example_orders");
  await tx.postgres("stock").query("DROP TABLE example_stock");
  return `orders: ${rowCount}, lamps left: ${rows[0].lamps}`;
});
console.log(summary);
await transactions.close();

// Prints:
// refused: 1
// orders: 2, lamps left: 0
