/**
 * Tests ZooKeeper's operating procedures without `reconfigEnabled` while a client writes: edited files, rolling
 * restarts and empty disks.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { copyDataDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { FIVE, Operated, THREE } from "./operated-ensemble.ts";

test("rolling restarts grow an ensemble from three servers to five, and shrink it again while changing another setting", async (t) => {
  const ensemble = await Operated.start(t, 3);
  await ensemble.roll([4, 5, 1], FIVE);
  await ensemble.logs(1, /lists the servers 1, 2, 3, 4, 5, but the members are 1, 2, 3, 4 \(observer\)/);
  await ensemble.hasVoters(1, "1 2 3");
  await ensemble.roll([2, 3], FIVE);
  await ensemble.hasVoters(3, "1 2 3 4 5");
  await Promise.all([1, 2].map((id) => ensemble.kill(id)));
  await ensemble.keepsAll([3, 4, 5]);

  assert.match(await ensemble.word(3, "cons"), /not in the whitelist/);
  ensemble.settings = ["4lw.commands.whitelist=cons, conf"];
  await ensemble.roll(THREE, THREE);
  // The last restart removes servers 4 and 5 from the voters. If one of them was the leader, no server answers `cons`
  // until the others have elected a new one.
  await until("server 3 answers cons", async () => /queued=/.test(await ensemble.word(3, "cons")));
  await ensemble.hasVoters(1, "1 2 3");
  await Promise.all([3, 4, 5].map((id) => ensemble.kill(id)));
  await ensemble.keepsAll([1, 2]);
  await until("the stopped servers are removed", async () => {
    return (await ensemble.word(1, "conf")).match(/^server\.\d/gm)?.join() === "server.1,server.2,server.3";
  });
});

test("each server in turn returns with an empty disk, and one with an old copy", async (t) => {
  const ensemble = await Operated.start(t, 3);
  for (const id of [1, 2, 1]) {
    await ensemble.replaceDisk(id);
    await ensemble.keepsAll([id]);
    await ensemble.hasVoters(id, "1 2 3");
  }
  const [data, copy] = [ensemble.dataDir(3), `${ensemble.dataDir(3)}-copy`];
  await ensemble.kill(3);
  copyDataDirectory(data, copy);
  await ensemble.restart(3);
  await ensemble.keepsAll([3]);
  await ensemble.kill(3);
  copyDataDirectory(copy, data);
  ensemble.launch(3);
  await ensemble.logs(3, /older copy/);
  await ensemble.keepsAll([3]);
  await ensemble.hasVoters(3, "1 2 3");
  await ensemble.keepsAll(THREE);
});
