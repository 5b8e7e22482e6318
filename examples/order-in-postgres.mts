// An order is stored in one PostgreSQL database and taken from the stock in another: both happen, or neither.
// There is no cluster. Give two scratch databases, one of them with `max_prepared_transactions` above 0,
// and their password in PGPASSWORD.
//
//     npm install quorate pg
//     node order-in-postgres.mts postgres://app@localhost/orders postgres://app@localhost/stock

import pg from "pg";
import { fromPg, Transactions } from "quorate/transactions";

const [ordersUrl, stockUrl] = process.argv.slice(2);
const ordersPool = new pg.Pool({ connectionString: ordersUrl });
const stockPool = new pg.Pool({ connectionString: stockUrl });
const transactions = new Transactions({
  participants: {
    orders: { url: ordersUrl, orm: fromPg(ordersPool) },
    stock: { url: stockUrl, orm: fromPg(stockPool) },
  },
});
await transactions.run(async ({ orders, stock }) => {
  await orders.query("CREATE TABLE example_orders (customer text)");
  await stock.query("CREATE TABLE example_stock (lamps int CHECK (lamps >= 0))");
  await stock.query("INSERT INTO example_stock VALUES (2)");
});

async function order(customer: string) {
  await transactions.run(async ({ orders, stock }) => {
    await orders.query("INSERT INTO example_orders VALUES ($1)", [customer]);
    await stock.query("UPDATE example_stock SET lamps = lamps - 1"); // fails if none is left
  });
}

const results = await Promise.allSettled(["ada", "bob", "eve"].map(order));
console.log(`refused: ${results.filter(({ status }) => status === "rejected").length}`);
const summary = await transactions.run(async ({ orders, stock }) => {
  const { rowCount } = await orders.query("SELECT FROM example_orders");
  const { rows } = await stock.query<{ lamps: number }>("SELECT lamps FROM example_stock");
  await orders.query("DROP TABLE example_orders");
  await stock.query("DROP TABLE example_stock");
  return `orders: ${rowCount}, lamps left: ${rows[0]?.lamps}`;
});
console.log(summary);
await transactions.close();
await Promise.all([ordersPool.end(), stockPool.end()]);

// Prints:
// refused: 1
// orders: 2, lamps left: 0
