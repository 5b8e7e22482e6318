/** Paxos and ZooKeeper in a browser. Time is moved by keys, so nothing depends on the speed of the machine. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { decodeRun, play } from "@quorate/lab";
import { subject } from "@quorate/zookeeper/simulation";
import type { Page } from "playwright-core";

import { ServedPage } from "../../page/browser.fixture.ts";

const served = new ServedPage();
let page: Page;
before(async () => (page = await served.open("#zab@1,seed=1,scenario=manual,until=0")));
after(() => served.close());

async function show(hash: string, selector: string): Promise<void> {
  await page.evaluate((wanted) => (location.hash = wanted), hash);
  await page.waitForSelector(selector);
}

/** Moves to the next event until the headline matches. */
async function stepUntil(headline: RegExp): Promise<void> {
  for (let left = 200; !headline.test(await page.innerText("h1")); left--) {
    assert.ok(left > 0, `no headline matches ${headline}`);
    await page.keyboard.press(".");
  }
}

test("a click on Duel makes proposers duel, and one of them wins", async () => {
  await show("paxos@1,seed=1,scenario=manual,until=500", "#act-u");
  await page.click("#act-u");
  await stepUntil(/proposers duel/);
  assert.ok((await page.locator(".rows .strip .active").count()) > 1);
  await stepUntil(/leads with ballot 2\./);
  assert.deepEqual(served.problems, []);
});

test("the session of a paused client expires, and the lock passes to the next client", async () => {
  const start = "zookeeper@2,recipes=1,seed=1,scenario=manual,until=1000,do=1.ask.n1.1.A.lock";
  await show(start, "#lock-B");
  await page.click("#lock-B");
  await page.click("#pause-A");
  await page.click("#play");
  await page.waitForSelector("[data-client=B].held");
  await page.click("#play");
  assert.match(await page.innerText("[data-client=A]"), /acts as holder\s+session expired/);
  const paths = await page.locator(".znode.ephemeral title").allTextContents();
  assert.deepEqual(paths, ["/lock/B-0000000001", "/members/B", "/members/C"]);
  await page.click("#resume-A");
  await stepUntil(/Client B holds the lock/);
  assert.deepEqual(served.problems, []);
});

test("a failing seed of ZooKeeper fails in the page as it does in Node", async () => {
  const line =
    "zookeeper@2,nodes=5,checkpointBytes=1048576,batchBytes=40,clients=2,sessionMs=1000,tickMs=5000,bug=write-overtakes-sync,seed=1,scenario=swarm";
  const { text, atMs } = play(subject, decodeRun(line, subject)).finding!;
  await show(`run/${line}`, ".zookeeper .sessions li:not([data-client])");
  const shown = await page.innerText("main");
  assert.ok(shown.includes(text) && shown.includes(`${atMs} ms`), shown);
  assert.deepEqual(served.problems, []);
});
