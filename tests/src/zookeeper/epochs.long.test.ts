import assert from "node:assert/strict";
import { test } from "node:test";

import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";
import * as zk from "@quorate/zookeeper/client";

/** Writes at a server, and returns the epoch: the upper half of the write's zxid. */
function epochAt(ensemble: Ensemble, id: number): Promise<number> {
  return until(`server ${id} accepts a write`, async () => {
    const times = { sessionMs: 10_000, timeoutMs: 10_000, lastZxid: 0 };
    const options = { ...times, onEvent: () => {}, onClose: () => {} };
    const { connection } = await zk.ClientConnection.open(`${ensemble.host}:${ensemble.port(id)}`, options);
    const { body } = await connection.request(zk.setData("/", "x"));
    connection.close();
    return Math.floor(zk.readStat(body).mzxid / 2 ** 32);
  });
}

test("the epoch of zxids rises under each new leader, and all servers agree on it", () =>
  withServers(new Ensemble(), async (ensemble) => {
    await ensemble.start();
    for (let round = 0; round < 2; round++) {
      const leader = await ensemble.leader();
      const before = await epochAt(ensemble, leader);
      await ensemble.kill(leader);
      const after = await epochAt(ensemble, (leader % 3) + 1);
      assert.ok(after > before, `epoch ${after} follows ${before}`);
      await ensemble.restart(leader);
      assert.ok((await epochAt(ensemble, leader)) >= after);
    }
  }));
