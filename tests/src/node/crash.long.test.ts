/** Nodes are killed under load. */

import { testOnEngines, NAMES, withCluster } from "@quorate/testkit/cluster";
import { Load } from "../etcd/load.ts";

testOnEngines("a leader killed under load loses no acknowledged write, and the history is linearizable", (engine, t) =>
  withCluster({ engine }, async (cluster) => {
    const load = new Load(cluster);
    load.start();
    await load.moves(200);
    for (let round = 0; round < 2; round++) {
      const leader = await cluster.leader();
      await cluster.process(leader).killed();
      const begun = performance.now();
      await load.moves(100);
      t.diagnostic(`100 writes within ${Math.round(performance.now() - begun)} ms of the kill`);
      await cluster.leader();
      await cluster.start(leader);
      await load.moves(100);
    }
    await load.stop();
    t.diagnostic(await load.check());
  }),
);

testOnEngines("acknowledged writes survive the crash of all nodes at once", (engine, t) =>
  withCluster({ engine }, async (cluster) => {
    const load = new Load(cluster);
    load.start();
    await load.moves(200);
    await Promise.all(NAMES.map((name) => cluster.process(name).killed()));
    await cluster.start(...NAMES);
    await load.moves(100);
    await load.stop();
    t.diagnostic(await load.check());
  }),
);
