/**
 * Moves money from `orders` to `stock` in one run, and prints the number of requests that it sent until `run` resolved.
 * The arguments are the account, the deciding database, and optionally the request before or after which it kills itself.
 */

import { Socket } from "node:net";

import { mysqlPool } from "quorate/mysql2";
import { pgPool } from "quorate/pg";
import { Transactions } from "quorate/transactions";

const [account, decidedBy, moment, fatal] = process.argv.slice(2);
const { ORDERS_URL, STOCK_URL } = process.env;
const transactions = new Transactions({ participants: { orders: ORDERS_URL, stock: STOCK_URL }, connections: 1 });
const [orders, stock] = [pgPool(transactions, "orders"), mysqlPool(transactions, "stock").promise()];
/** The sockets of the branches. Recovery's requests are not counted. */
const branches = new Set();
let requests;

for (const method of ["_write", "_writev"]) {
  const write = Socket.prototype[method];
  Socket.prototype[method] = function (data, ...rest) {
    const text = method === "_write" ? String(data) : data.map(({ chunk }) => chunk).join();
    if (text.includes("FROM balances")) branches.add(this);
    // Nobody waits for the requests that reset a MariaDB session.
    const isReset = text === "\x01\0\0\0\x1f" || /SET ROLE|USE `/.test(text);
    const isCounted = requests !== undefined && branches.has(this) && !isReset;
    const isFatal = isCounted && ++requests === Number(fatal);
    if (isFatal && moment === "before") process.kill(process.pid, "SIGKILL");
    write.call(this, data, ...rest);
    if (isFatal) process.kill(process.pid, "SIGKILL");
  };
}

async function add(connecting, amount) {
  const connection = await connecting;
  const update = `UPDATE balances SET amount = amount + ${amount} WHERE id = ${account}`;
  for (const sql of ["BEGIN", update, "COMMIT"]) await connection.query(sql);
  connection.release();
}

// This run opens the connections. The next one counts from the moment at which it has got them back.
const read = "SELECT id FROM balances WHERE id < 0";
await transactions.run(() => orders.query(read).then(() => stock.query(read)));
await transactions.run(
  async (tx) => {
    await Promise.all([tx.branch("orders"), tx.branch("stock")]);
    requests = 0;
    await add(orders.connect(), -1);
    await add(stock.getConnection(), 1);
  },
  { decidedBy },
);
console.log(requests);
process.exit();
