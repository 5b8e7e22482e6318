// An order is stored in one database and taken from the stock in another: both happen, or neither.
// The databases are key spaces of the cluster. docs/guides/transactions.md has a whole program with SQL databases.
//
//     npm install quorate
//     node order.ts

import { Cluster } from "quorate/testing";
import { Transactions } from "quorate/transactions";

const cluster = await Cluster.start({ services: ["transactions"], flags: { keyspaces: "orders,stock" } });
const endpoints = cluster.nodes.map((node) => cluster.address(node, "http"));
// Of concurrent transactions that change the same key, only one commits. With `retry`, the others run again.
const transactions = new Transactions({ endpoints, retry: true });

async function order(customer: string) {
  await transactions.run(async (tx) => {
    await tx.keyspace("orders").put(customer, "lamp");
    const lamps = Number(await tx.keyspace("stock").get("lamp"));
    if (lamps === 0) throw new Error("sold out"); // also undoes the order
    await tx.keyspace("stock").put("lamp", String(lamps - 1));
  });
}

await transactions.run((tx) => tx.keyspace("stock").put("lamp", "2"));
const showRefusal = (error: Error) => console.log(`refused: ${error.message}`);
await Promise.all(["ada", "bob", "eve"].map((customer) => order(customer).catch(showRefusal)));
const summary = await transactions.run(async (tx) => {
  const orders = await tx.keyspace("orders").list("");
  return `orders: ${orders.size}, lamps left: ${Number(await tx.keyspace("stock").get("lamp"))}`;
});
console.log(summary);
await transactions.close();
await cluster.close();

// Prints:
// refused: sold out
// orders: 2, lamps left: 0
