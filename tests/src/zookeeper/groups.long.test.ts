/** A ZooKeeper ensemble with hierarchical quorums, in which server 1 is a quorum alone. */

import assert from "node:assert/strict";
import { appendFileSync, rmSync } from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { create } from "../../../services/zookeeper/dist/state/requests.fixture.js";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

const GROUPS = ["quorate.engine=zab", "group.1=1:2:3", "weight.1=3"];

function prepare(t: TestContext): Ensemble {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  return ensemble;
}

/** Tries to create a znode through a server, and resolves to the reply's error code. */
async function write(t: TestContext, ensemble: Ensemble, id: number, name: string): Promise<number> {
  const client = await RawClient.connect(t, ensemble.port(id), { host: ensemble.host });
  const { op, record } = create(name);
  return (await client.request(op, record)).code;
}

/** Waits until a server has committed a write. Resolves to the path of the new node. */
function writes(t: TestContext, ensemble: Ensemble, id: number): Promise<string> {
  return until(`server ${id} writes`, async () => {
    const name = `/${id}-${performance.now()}`;
    return (await write(t, ensemble, id, name)) === 0 ? name : undefined;
  });
}

test("a minority with most of the weight serves, and a majority without it does not", async (t) => {
  const ensemble = prepare(t);
  const address = (id: number) => `${ensemble.member(id)}${id > 3 ? ":observer" : ""}`;
  for (const id of [1, 2, 3, 4]) {
    ensemble.configure(id, [1, 2, 3, 4], GROUPS, address);
    ensemble.launch(id);
  }
  await ensemble.serves();
  await writes(t, ensemble, 4);
  // Observers can be added, since they change no quorum.
  ensemble.configure(5, [1, 2, 3, 4, 5], GROUPS, address);
  ensemble.launch(5);
  await writes(t, ensemble, 5);
  assert.match(await ensemble.word(4, "conf"), /group\.1=1:2:3\nweight\.1=3\nweight\.2=1\n/);

  await Promise.all([2, 3, 4, 5].map((id) => ensemble.kill(id)));
  const alone = await writes(t, ensemble, 1);
  for (const id of [2, 3]) ensemble.launch(id);
  await ensemble.serves();

  await ensemble.kill(1);
  const serves = async (id: number) => /Mode: (leader|follower)/.test(await ensemble.word(id, "srvr"));
  await until("2 and 3 have no leader", async () => !(await serves(2)) && !(await serves(3)));
  // Keep checking for as long as several elections would take.
  for (const end = Date.now() + 4000; Date.now() < end;) {
    assert.deepEqual([await serves(2), await serves(3)], [false, false]);
  }

  ensemble.launch(1);
  await writes(t, ensemble, 2);
  const NODE_EXISTS = -110;
  assert.equal(await write(t, ensemble, 2, alone), NODE_EXISTS);
});

test("a server with other weights is refused by the others and by its own data, and a participant without data stops", async (t) => {
  const ensemble = prepare(t);
  const logs = (id: number, line: RegExp) =>
    until(`server ${id} logs ${line.source}`, () => line.test(ensemble.log(id)));
  for (const id of [1, 2, 3]) {
    ensemble.configure(id, [1, 2, 3], id === 3 ? [...GROUPS, "weight.2=0"] : GROUPS);
    ensemble.launch(id);
  }
  await logs(3, /1 would found a cluster with other members or settings/);
  await logs(1, /founding one needs all members: waiting for 3/);
  await ensemble.kill(3);
  rmSync(path.join(ensemble.dataDir(3), "quorate"), { recursive: true });
  ensemble.configure(3, [1, 2, 3], GROUPS);
  ensemble.launch(3);
  await writes(t, ensemble, 2);

  await ensemble.kill(2);
  appendFileSync(path.join(ensemble.directory, "2.cfg"), "weight.2=9\n");
  ensemble.launch(2);
  await logs(2, /has the data of an ensemble with different groups or weights/);

  await ensemble.kill(2);
  rmSync(path.join(ensemble.dataDir(2), "quorate"), { recursive: true });
  ensemble.configure(2, [1, 2, 3], GROUPS);
  ensemble.launch(2);
  await logs(2, /server 2 has lost its data, and with group\.N/);
});
