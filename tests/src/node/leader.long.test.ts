/** A leader is paused or terminated under load. */

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

import { testOnEngines, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { connect } from "../etcd/client.ts";
import { Load } from "../etcd/load.ts";

testOnEngines("a leader that was paused and resumed serves no stale reads", (engine, t) =>
  withCluster({ engine }, async (cluster) => {
    const load = new Load(cluster);
    load.start();
    await load.moves(100);
    for (let round = 0; round < 2; round++) {
      const leader = await cluster.leader();
      cluster.process(leader).pause();
      // The other nodes elect a new leader. Only they can report it, because the paused node does not answer.
      await until("another node leads", async () => (await cluster.leader()) !== leader);
      await load.moves(150);
      cluster.process(leader).resume();
      await load.moves(100);
    }
    await load.stop();
    t.diagnostic(await load.check());
  }),
);

testOnEngines("a leader transfers leadership on SIGTERM and exits with 0, with little delay for clients", (engine, t) =>
  withCluster({ engine }, async (cluster) => {
    const leader = await cluster.leader();
    const [next] = cluster.others(leader);
    const { term } = (await cluster.status(leader)).group;
    const client = connect(cluster.etcd(next!));
    const errors: string[] = [];
    let longestMs = 0;
    const stop = new AbortController();
    const writing = (async () => {
      for (let number = 0; !stop.signal.aborted; number++) {
        const begun = performance.now();
        await client
          .put("steady")
          .value(String(number))
          .catch((error: unknown) => {
            errors.push(String(error));
          });
        longestMs = Math.max(longestMs, performance.now() - begun);
        await pause(2);
      }
    })();
    const ended = await cluster.process(leader).terminate();
    assert.equal(ended, 0);
    const successor = await cluster.leader();
    assert.notEqual(successor, leader);
    const { group } = await cluster.status(successor);
    assert.equal(group.term, term + 1, "a single election, requested by the old leader");
    await client.put("after").value("yes");
    stop.abort();
    await writing;
    client.close();
    assert.deepEqual(errors, [], "writes through another node wait rather than fail");
    t.diagnostic(`the slowest write took ${Math.round(longestMs)} ms`);
    await cluster.start(leader);
    assert.deepEqual(cluster.process(successor).errorLines, []);
  }),
);
