/** Paxos and ZooKeeper in a browser. */

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";

import { decodeRun, play } from "@quorate/lab";
import { subject } from "@quorate/zookeeper/simulation";
import type { Page } from "playwright-core";

import { advanceTo, ServedPage, visit } from "../../page/browser.fixture.ts";

const served = new ServedPage();
let page: Page;
before(async () => (page = await served.open("#zab@1,seed=1,scenario=manual,until=0")));
after(() => served.close());
afterEach(() => assert.deepEqual(served.problems.splice(0), []));

function stepUntil(hasText: RegExp): Promise<void> {
  return advanceTo(page.locator("h1", { hasText }), ".");
}

test("a click on Duel makes proposers duel, and one of them wins", async () => {
  await visit(page, "paxos@1,seed=1,scenario=manual,until=500", "#act-u");
  await page.click("#act-u");
  await stepUntil(/proposers duel/);
  assert.ok((await page.locator(".rows .strip .active").count()) > 1);
  await stepUntil(/leads with ballot 2\./);
});

test("the session of a paused client expires, and the lock passes to the next client", async () => {
  const start = "zookeeper@2,recipes=1,seed=1,scenario=manual,until=1000,do=1.ask.n1.1.A.lock";
  await visit(page, start, "#lock-B");
  await page.click("#lock-B");
  await page.click("#pause-A");
  await advanceTo(page.locator("[data-client=B].held"));
  assert.match(await page.innerText("[data-client=A]"), /acts as holder\s+session expired/);
  const paths = await page.locator(".znode.ephemeral title").allTextContents();
  assert.deepEqual(paths, ["/lock/B-0000000001", "/members/B", "/members/C"]);
  await page.click("#resume-A");
  await stepUntil(/Client B holds the lock/);
});

test("a failing seed of ZooKeeper fails in the page as it does in Node", async () => {
  const line =
    "zookeeper@2,nodes=5,checkpointBytes=1048576,batchBytes=40,clients=2,sessionMs=1000,tickMs=5000,bug=write-overtakes-sync,seed=1,scenario=swarm";
  const { text, atMs } = play(subject, decodeRun(line, subject)).finding!;
  await visit(page, `run/${line}`, ".zookeeper .sessions li:not([data-client])");
  const shown = await page.innerText("main");
  assert.ok(shown.includes(text) && shown.includes(`${atMs} ms`), shown);
});
