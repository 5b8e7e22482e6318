/** All recipes of kazoo, unmodified, with three servers that are killed, paused and cut off. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { Authority } from "@quorate/testkit/authority";
import { run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { PYTHON } from "./kazoo-suite.ts";

const RECIPES = fileURLToPath(new URL("../../python/kazoo_recipes.py", import.meta.url));
const ORDER = fileURLToPath(new URL("../../python/kazoo_order.py", import.meta.url));
const DEADLINE_MS = 280_000;

test("kazoo's recipes work while servers fail", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.startProxied();
  const recipes = run(PYTHON, [RECIPES, ensemble.servers, "15"], "", DEADLINE_MS);
  const { status, stdout, stderr } = await ensemble.disturbDuring(recipes);
  assert.equal(status, 0, `${stdout}\n${stderr.slice(-2000)}`);
  assert.equal(stdout.match(/^ok /gm)?.length, 15);
});

test("kazoo's lock works with sslQuorum and weights while the leader is killed", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  const authority = new Authority("authority");
  const { key, cert } = authority.issue({ names: [ensemble.host] });
  const stores = Object.entries({ keyStore: key + cert, trustStore: authority.pem }).map(([name, pem]) => {
    const file = path.join(ensemble.directory, name);
    writeFileSync(file, pem);
    return `ssl.quorum.${name}.location=${file}`;
  });
  // With these weights, any two servers form a quorum.
  const groups = ["quorate.engine=zab", "group.1=1:2:3", "weight.1=2", "weight.2=2"];
  await ensemble.start("sslQuorum=true", ...stores, ...groups);
  const leader = await ensemble.leader();
  const lock = run(PYTHON, [RECIPES, ensemble.servers, "10", "lock"], "", DEADLINE_MS);
  await until("the lock is held", async () => {
    return /^zk_ephemerals_count\t[1-9]/m.test(await ensemble.word(leader, "mntr"));
  });
  await ensemble.kill(leader);
  ensemble.launch(leader);
  await ensemble.serves();
  const { status, stdout, stderr } = await lock;
  assert.deepEqual([status, stdout], [0, "ok lock\n"], stderr.slice(-2000));
});

test("kazoo's pipelined reads see no later write, at any server", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start();
  for (const server of ensemble.servers.split(",")) {
    const { status, stdout, stderr } = await run(PYTHON, [ORDER, server], "", DEADLINE_MS);
    assert.equal(status, 0, stderr);
    assert.deepEqual(JSON.parse(stdout), { get: 0, exists: 0, watch: 0, sync: 0 });
  }
});
