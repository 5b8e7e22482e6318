// Invoice numbers without gaps or duplicates, from three copies of a service, while the leader of the cluster crashes.
//
//     npm install quorate
//     node invoice-numbers.mjs

import { Cluster } from "quorate/testing";

const cluster = await Cluster.start({ nodes: 3 });

async function nextInvoice(q) {
  return q.lock("invoices", async (lock) => {
    const number = Number((await q.get("last-invoice")) ?? 0) + 1;
    await lock.put("last-invoice", String(number)); // refused if the lock was lost meanwhile
    console.log(`invoice ${number}`);
  });
}

await nextInvoice(cluster.connect());
await cluster.crash(await cluster.leader());
await Promise.all([1, 2, 3].map(() => nextInvoice(cluster.connect())));
await cluster.stop();

// Prints:
// invoice 1
// invoice 2
// invoice 3
// invoice 4
