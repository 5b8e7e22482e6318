import { test } from "node:test";

import { connect } from "quorate";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";
import { Transactions } from "@quorate/transactions/client";

import { age, STEPS, type Workload } from "./aging.ts";
import { historyIsDiscarded, QUOTAS, together, VALUE, writeLiveData } from "./live-data.ts";

const DAY_MS = 86_400_000;

test("transactions do not grow", (t) => {
  const setClocks = (cluster: Cluster, days: number): void => {
    for (const name of cluster.names) cluster.setClock(name, days * DAY_MS);
  };
  const begin = async (cluster: Cluster, name: NodeName): Promise<Workload> => {
    await using q = connect(cluster.etcd(name));
    await writeLiveData(q);
    let transactions: Transactions | undefined;
    const step = async (count: number): Promise<unknown> => {
      // The ledger keeps its decisions for a day, so each period moves the clocks by a day. A new client reads the
      // cluster's time at once, whereas the old one would notice the jump only after half a minute.
      if (count % STEPS === 0) {
        await transactions?.close();
        await passDay(cluster, name, count / STEPS + 1);
        transactions = new Transactions({ endpoints: [cluster.http(name)], retry: true });
      }
      return together(32, (i) =>
        transactions!.run(async (tx) => {
          await tx.keyspace("etcd").put(`account/${i}`, VALUE.slice(0, 5000));
          await tx.keyspace("stock").put(`item/${i}`, String(count));
        }),
      );
    };
    return { step, close: () => transactions?.close() };
  };
  const passDay = async (cluster: Cluster, name: NodeName, days: number): Promise<void> => {
    setClocks(cluster, days);
    await until("the members agree on the new day", async () => {
      // The cast is safe because the client of transactions depends on this field.
      const { timeMs } = (await (await fetch(`http://${cluster.http(name)}/transactions`)).json()) as {
        timeMs: number;
      };
      return timeMs > Date.now() + (days - 0.5) * DAY_MS;
    });
  };
  const flags = [...QUOTAS, "--keyspaces", "stock"];
  const prepare = (cluster: Cluster): void => setClocks(cluster, 0);
  return age(t, { services: "etcd,transactions", flags, prepare, begin, afterStep: historyIsDiscarded });
});
