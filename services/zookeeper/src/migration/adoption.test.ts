import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { HttpPort, json, type Route, router } from "@quorate/http";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { inProperties } from "@quorate/testkit/platform";

import { placeOf } from "../compat/place.ts";
import { readZooConfig, type ZooConfig } from "../compat/zoo-config.ts";
import { adoptTree, fetchLaterTree, OFFER, offerRoute } from "./adoption.ts";
import { convert, markConverted, readConverted } from "./conversion.ts";
import { filesUpTo, REAL_SERVERS, writeFiles } from "./files.fixture.ts";

const HOST = "127.0.0.1";
const { signal } = new AbortController();

/** One of three servers, whose files end at `zxid`. */
function configure(t: TestContext, id: number, zxid: number, secondElectionPort: number = 1): ZooConfig {
  const dataDir = temporaryDirectory(t);
  writeFiles(dataDir, { ...filesUpTo(REAL_SERVERS["3.9"]!, zxid), myid: `${id}` });
  const servers = [1, secondElectionPort, 1].map((port, i) => `server.${i + 1}=${HOST}:${i + 10}:${port}`);
  writeFiles(dataDir, { "zoo.cfg": [`dataDir=${inProperties(dataDir)}`, "clientPort=1", ...servers].join("\n") });
  return readZooConfig(path.join(dataDir, "zoo.cfg"));
}

/** Converts server 1 at zxid 20, and opens the election port of server 2, which has zxid 22. */
async function prepare(t: TestContext, changes: object = {}) {
  const holder = configure(t, 2, 22);
  const { machine, state } = await readConverted(holder, assert.fail);
  const founders = ["1", "2", "3"];
  const origin = { state: `converted-16-0-${state.hash}`, terms: "" };
  const groups = [{ lastIndex: 1, leader: null }];
  const status = { origin, founders, groups };
  const routes = new Map<string, Route>([
    ["/status", { method: "GET", answer: () => json(200, { ...status, ...changes }) }],
    [OFFER, offerRoute(holder, machine)],
  ]);
  const port = new HttpPort({ handler: router({ routes: () => routes }) });
  t.after(() => port.close());
  const config = configure(t, 1, 20, (await port.listen({ host: HOST, port: 0 })).port);
  const place = placeOf(config, "quorate");
  const zxidAtStart = async (): Promise<number> => (await convert(config, place, assert.fail)).zxid;
  await zxidAtStart();
  return { holder, config, place, zxidAtStart };
}

test("a server keeps a fetched tree when it restarts, until ZooKeeper's files change", async (t) => {
  const { config, place, zxidAtStart } = await prepare(t);
  assert.equal(await adoptTree(config, place, (await fetchLaterTree(config, place, signal))!), true);
  assert.equal(await zxidAtStart(), 22);
  fs.utimesSync(path.join(config.dataDir, "version-2", "log.1"), 1, 1);
  assert.equal(await zxidAtStart(), 20);
});

test("a fetched tree is dropped if it is not the chosen one, or if the server's cluster identity has changed", async (t) => {
  const { config, place, zxidAtStart } = await prepare(t);
  const fetched = (await fetchLaterTree(config, place, signal))!;
  assert.equal(await adoptTree(config, place, { ...fetched, clusterId: "another" }), false);
  fetched.tree.delete("/large", 23);
  assert.equal(await adoptTree(config, place, fetched), false);
  assert.equal(await zxidAtStart(), 20);
});

test("a server that has had a leader does not hand out its tree", async (t) => {
  const { holder, config, place } = await prepare(t);
  markConverted(holder);
  await assert.rejects(fetchLaterTree(config, place, signal), /server 2 answers with status 409/);
});

test("a tree is not fetched from a server with other founders or quorum groups", async (t) => {
  const origin = { state: "converted-16-0-ab", terms: "group.1=1:2:3" };
  for (const changes of [{ founders: ["2"] }, { origin }]) {
    const { config, place } = await prepare(t, changes);
    assert.equal(await fetchLaterTree(config, place, signal), undefined);
  }
});

test("a converted server continues above the first zxid of its current epoch, with the same hash", async (t) => {
  const config = configure(t, 1, 20);
  const before = await readConverted(config, assert.fail);
  writeFiles(config.dataDir, { "version-2/currentEpoch": "7" });
  const { machine, state } = await readConverted(config, assert.fail);
  assert.deepEqual(state, { ...before.state, epoch: 7 });
  assert.ok(machine.zxid > 8 * 2 ** 32);
});
