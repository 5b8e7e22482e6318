/** Isolates nodes completely, on every engine, under load. */

import { testOnEngines, NAMES } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { replaced, underLoad } from "./partitions.ts";

for (const bytes of ["late", "lost"] as const) {
  testOnEngines(`a partitioned leader is replaced and rejoins; messages in flight are ${bytes}`, async (engine, t) => {
    t.diagnostic(
      await underLoad(engine, async (cluster, load) => {
        for (let round = 0; round < 2; round++) {
          const leader = await cluster.leader();
          cluster.network.isolate(leader);
          await replaced(cluster, leader);
          await load.moves(50);
          cluster.network.repair(bytes);
          await load.moves(50);
        }
      }),
    );
  });
}

testOnEngines("nodes that were all isolated serve again after the repair", async (engine, t) => {
  t.diagnostic(
    await underLoad(engine, async (cluster, load) => {
      for (const name of NAMES) cluster.network.isolate(name);
      await until("there is no leader", async () => {
        const statuses = await Promise.all(NAMES.map((name) => cluster.status(name)));
        return statuses.every(({ group }) => group.role !== "leader");
      });
      cluster.network.repair("lost");
      await load.moves(50);
    }),
  );
});
