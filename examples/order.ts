// An order is stored in PostgreSQL and taken from the stock in MariaDB or MySQL: both happen, or neither.
// ORDERS_URL and STOCK_URL name an empty database on each server, such as postgres://app:secret@localhost/shop.
// PostgreSQL needs prepared transactions: ALTER SYSTEM SET max_prepared_transactions = 100, and restart it.
//
//     npm install quorate pg mysql2 @types/pg
//     node order.ts

import mysql, { type ResultSetHeader, type RowDataPacket } from "mysql2/promise";
import pg from "pg";
import { fromMysql2, fromPg, Transactions } from "quorate/transactions";

const { ORDERS_URL, STOCK_URL = "" } = process.env;
const ordersPool = new pg.Pool({ connectionString: ORDERS_URL });
const stockPool = mysql.createPool(STOCK_URL);
await ordersPool.query("CREATE TABLE orders (customer text)");
await stockPool.query("CREATE TABLE stock AS SELECT 'lamp' AS item, 2 AS count");

const transactions = new Transactions({
  participants: {
    orders: { url: ORDERS_URL, orm: fromPg(ordersPool) },
    // The last database commits first and stores the decision. It never prepares, which suits MariaDB and MySQL.
    stock: { url: STOCK_URL, orm: fromMysql2(stockPool) },
  },
});

async function order(customer: string) {
  await transactions.run(async ({ orders, stock }) => {
    await orders.query("INSERT INTO orders VALUES ($1)", [customer]);
    const take = "UPDATE stock SET count = count - 1 WHERE item = 'lamp' AND count > 0";
    const [{ affectedRows }] = await stock.query<ResultSetHeader>(take);
    if (affectedRows === 0) throw new Error("sold out"); // also undoes the order
  });
}

const showRefusal = (error: Error) => console.log(`refused: ${error.message}`);
await Promise.all(["ada", "bob", "eve"].map((customer) => order(customer).catch(showRefusal)));
const { rowCount } = await ordersPool.query("SELECT * FROM orders");
const [lamps] = await stockPool.query<RowDataPacket[]>("SELECT count FROM stock");
console.log(`orders: ${rowCount}, lamps left: ${lamps.map((row) => row["count"]).join()}`);
await transactions.close();
await Promise.all([ordersPool.end(), stockPool.end()]);

// Prints:
// refused: sold out
// orders: 2, lamps left: 0
