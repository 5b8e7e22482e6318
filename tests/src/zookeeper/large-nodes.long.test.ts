import assert from "node:assert/strict";
import { test } from "node:test";

import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";
import * as zk from "@quorate/zookeeper/client";

/** Resolves to the body of the reply to the last request. */
function ask(ensemble: Ensemble, id: number, ...requests: readonly zk.Operation[]) {
  return until(`server ${id} answers`, async () => {
    const times = { sessionMs: 40_000, timeoutMs: 40_000, lastZxid: 0 };
    const options = { ...times, onEvent: () => {}, onClose: () => {} };
    const address = `${ensemble.host}:${ensemble.port(id)}`;
    const { connection } = await zk.ClientConnection.open(address, options);
    const replies = await Promise.all(requests.map((each) => connection.request(each)));
    connection.close();
    for (const { code } of replies) assert.equal(code, 0);
    return replies.at(-1)!.body;
  });
}

test("with jute.maxbuffer a node has 21 MB, also at a server that was down", () =>
  withServers(new Ensemble(), async (ensemble) => {
    await ensemble.start("jute.maxbuffer=50000000");
    const leader = await ensemble.leader();
    const [follower, absent] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
    await ensemble.kill(absent);
    const data = "0123456".repeat(3_000_000);
    await ask(ensemble, follower, zk.setData("/", data));
    await ensemble.restart(absent);
    const body = await ask(ensemble, absent, zk.sync("/"), zk.read("getData", "/"));
    assert.ok(body.text() === data);
  }));
