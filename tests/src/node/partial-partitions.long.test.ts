/** Cuts only some links between three nodes, or only one direction, on every engine, under load. */

import { testOnEngines } from "@quorate/testkit/cluster";

import { replaced, underLoad } from "./partitions.ts";

testOnEngines("a leader that receives nothing is replaced", async (engine, t) => {
  t.diagnostic(
    await underLoad(engine, async (cluster, load) => {
      const leader = await cluster.leader();
      for (const other of cluster.others(leader)) cluster.network.cut(other, leader);
      await replaced(cluster, leader);
      await load.moves(50);
    }),
  );
});

testOnEngines("a leader that cannot send is replaced", async (engine, t) => {
  t.diagnostic(
    await underLoad(engine, async (cluster, load) => {
      const leader = await cluster.leader();
      for (const other of cluster.others(leader)) cluster.network.cut(leader, other);
      await replaced(cluster, leader);
      await load.moves(50);
    }),
  );
});

testOnEngines("the cluster works while any two nodes cannot reach each other", async (engine, t) => {
  t.diagnostic(
    await underLoad(engine, async (cluster, load) => {
      for (const [one, other] of [
        ["n1", "n2"],
        ["n2", "n3"],
        ["n3", "n1"],
      ] as const) {
        cluster.network.part(one, other);
        await load.moves(50);
        cluster.network.repair("lost");
        await load.moves(20);
      }
    }),
  );
});
