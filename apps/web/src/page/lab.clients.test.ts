/** Tests the lab in a browser, with real clicks and keys. Run `tools/setup.mjs` first to build the page. */

import assert from "node:assert/strict";
import { after, afterEach, test, type TestContext } from "node:test";

import type { BrowserContextOptions, Page } from "playwright-core";

import { advanceTo, ServedPage, visit } from "./browser.fixture.ts";
import { assertAccessible } from "./views.fixture.ts";

/** Limit for the compressed size of everything that the first screen loads. */
const FIRST_SCREEN_BYTES = 100_000;

const START = "#raft@1,nodes=5,seed=7,scenario=manual,until=0";

const served = new ServedPage();
after(() => served.close());
afterEach(() => assert.deepEqual(served.problems.splice(0), []));

async function opened(t: TestContext, hash: string, options?: BrowserContextOptions): Promise<Page> {
  const page = await served.open(hash, options);
  t.after(() => page.close());
  return page;
}

/** The virtual time after the browser has drawn ten more frames. */
function timeSoon(page: Pick<Page, "evaluate">, clock = "#clock"): Promise<number> {
  return page.evaluate(async (selector) => {
    // Wait on the parent window, because an iframe that is out of view may get no animation frames.
    for (let i = 0; i < 10; i++) await new Promise((drawn) => parent.requestAnimationFrame(drawn));
    return Number.parseInt(document.querySelector(selector)!.textContent, 10);
  }, clock);
}

/** Waits until the headline matches. */
async function headline(page: Page, text: RegExp): Promise<void> {
  await page.locator("h1", { hasText: text }).waitFor();
}

test("the first screen stays within its download budget", async (t) => {
  served.loadedBytes = 0;
  await opened(t, "");
  t.diagnostic(`${served.loadedBytes} bytes`);
  assert.ok(served.loadedBytes < FIRST_SCREEN_BYTES, `${served.loadedBytes} bytes`);
});

test("a new run plays by itself unless the reader prefers reduced motion, and a link to a moment opens paused", async (t) => {
  const page = await opened(t, "");
  assert.ok((await timeSoon(page)) > 0);
  await page.click("#play");
  await page.selectOption("#protocol", "zab");
  await page.waitForURL(/#zab@/);
  assert.ok((await timeSoon(page)) < (await timeSoon(page)));
  await visit(page, START.replace("until=0", "until=300"), "h1:has-text('leads term 1')");
  assert.equal(await timeSoon(page), 300);
  assert.equal(await timeSoon(await opened(t, "", { reducedMotion: "reduce" })), 0);
});

test("in an iframe, the page runs only while visible, takes its parent's colours, and leaves history and focus alone", async (t) => {
  const page = await opened(t, "#run", { colorScheme: "dark" });
  const entries = await page.evaluate(() => {
    document.body.innerHTML = `<div style="height: 3000px"></div><iframe src="?embed#raft" width="690" height="700"></iframe>`;
    return history.length;
  });
  const frame = (await (await page.waitForSelector("iframe")).contentFrame())!;
  await frame.waitForSelector("#clock");
  assert.equal(await timeSoon(frame), 0);
  assert.equal(await page.evaluate(() => document.activeElement?.tagName), "BODY");
  await page.locator("iframe").scrollIntoViewIfNeeded();
  await frame.locator("h1", { hasText: /leads/ }).waitFor();
  await frame.click("#write");
  assert.equal(await page.evaluate(() => history.length), entries);
  assert.ok(await frame.evaluate(() => document.documentElement.scrollHeight <= innerHeight));
  const ground = (): Promise<string> => frame.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const dark = await ground();
  await page.evaluate(() => document.documentElement.style.setProperty("color-scheme", "light"));
  assert.notEqual(await ground(), dark);
  const [tab] = await Promise.all([page.context().waitForEvent("page"), frame.click("#open")]);
  await tab.waitForURL(/\/#raft@1.*ask/);
  await tab.close();
});

test("a beginner elects a leader, loses it, loses the majority, and recovers", async (t) => {
  const page = await opened(t, START);
  const until = (hasText: RegExp) => advanceTo(page.locator("h1", { hasText }));
  const done = (tasks: number) => advanceTo(page.locator(".dots .done").nth(tasks - 1));
  const crash = async (node: string): Promise<void> => {
    await page.click(`[data-node=${node}]`);
    await page.click("#act-c");
  };
  await page.selectOption("#speed", "0.3");
  await done(1);
  await until(/n2 leads term 1/);
  await page.click("#write");
  await done(2);
  await crash("n2");
  await until(/n[^2] leads term 2/);
  await done(3);
  await crash("n1");
  await crash("n3");
  await until(/No majority: only 2 of 5 nodes are up/);
  await page.click("#write");
  await done(4);
  await page.click("#act-h");
  await until(/leads term/);
  await page.click("#write");
  await done(5);
});

test("the reader can rewind, and an action in the past replaces the rest of the run", async (t) => {
  const page = await opened(t, START.replace("until=0", "until=1500,do=300.crash.n2"));
  await headline(page, /leads term 2/);
  await page.locator("#time").fill("250");
  await headline(page, /n2 leads term 1/);
  await page.keyboard.press("1");
  await page.click("#act-i");
  assert.match(await page.evaluate(() => location.hash), /until=251,do=251\.partition\.both\.n1$/);
  await page.locator("#time").fill("1000");
  await headline(page, /n2 leads term 1/);
  await page.goBack();
  assert.match(await page.evaluate(() => location.hash), /do=300\.crash\.n2$/);
});

test("everything works by keyboard, and a link shows the same moment", async (t) => {
  const page = await opened(t, START.replace("until=0", "until=300"));
  for (const key of ["w", "2", "c", "3", "p", "1", "d", "."]) await page.keyboard.press(key);
  const logs = await page.locator(".logs").innerText();
  const events = await page.locator(".events").innerText();
  assert.match(events, /n2 crashes/);
  assert.match(events, /n3 is paused/);
  assert.match(events, /n1's disk stalls/);
  await page.reload();
  await page.waitForSelector("main");
  assert.equal(await page.locator(".logs").innerText(), logs);
  assert.equal(await page.locator(".events").innerText(), events);
});

test("a click opens a message and drops it, and the link replays the loss", async (t) => {
  const page = await opened(t, "#raft@1,seed=2,scenario=manual,until=310,do=301.ask.n1.1.write.tea");
  await page.click("[data-message='n1>n2']:has-text('store tea') .shape");
  assert.match(await page.innerText("[role=dialog]"), /n1 → n2: store tea[^]*add entries to its log/);
  await assertAccessible(page);
  await page.click("#drop");
  assert.match(await page.evaluate(() => location.hash), /~message\.n1\.n2\.\d+\.lost$/);
  await page.reload();
  await page.click(".latest button:has-text('n1 → n2 store tea (lost)')");
  assert.equal(await page.locator("[role=dialog]:not(:has(#drop))").count(), 1);
  await page.keyboard.press("Escape");
  await page.locator("[role=dialog]").waitFor({ state: "detached" });
  await visit(page, "two-phase@1,nodes=4,seed=1,scenario=manual,until=30,do=10.ask.n1.13", ".handle");
  await page.click(".sent text");
  assert.match(await page.innerText("[role=dialog]"), /n1 → n2: prepare/);
});

test("a lesson asks, shows what happens, and leads to the next one", async (t) => {
  const page = await opened(t, "#lessons");
  await page.click("text=An election");
  await page.click("text=All servers become candidates at once");
  await page.locator(".wrong", { hasText: "Not quite." }).waitFor();
  assert.equal(await timeSoon(page, ".moment time"), 60, "the picture waits after an answer");
  await page.click("#watch");
  await page.locator(".moment time", { hasText: "147 ms" }).waitFor();
  await page.click("#next");
  await page.locator(".question:focus", { hasText: "Question 2" }).waitFor();
  await page.keyboard.press("2");
  await page.locator(".right", { hasText: "Right." }).waitFor();
  await page.click("#next");
  await headline(page, /An election/);
  assert.match(await page.locator(".moment").innerText(), /n4 leads term 1/);
  await page.keyboard.press("1");
  await page.click("#next");
  await page.click("#next-lesson");
  await headline(page, /A write/);
  await page.keyboard.press("2");
  await page.click("text=Open in free play");
  await headline(page, /n4 leads term 1/);
  await page.click("#play");
});

test("three protocols lose their leaders at the same time, and a link shows the same counts", async (t) => {
  const page = await opened(t, "#side-by-side/logs,seed=7,until=1000");
  await page.click("#ask");
  await page.locator("#time").fill("1000");
  await page.click("#crash");
  const counts = page.locator(".tallies");
  assert.doesNotMatch(await counts.innerText(), /[1-9]\d{3} ms$/m);
  await page.keyboard.press("ArrowRight");
  assert.equal(await page.locator(".cluster .good").count(), 0);
  const before = await counts.innerText();
  await page.reload();
  await page.waitForSelector("main");
  assert.equal(await counts.innerText(), before);
  await page.selectOption("#group", "commit");
  await page.locator("text=blocked").waitFor();
});

test("the states of a model are explored, up to a violation", async (t) => {
  const page = await opened(t, "#explore");
  await page.click("text=Raft with three nodes");
  await page.click("text=/n2.*election/");
  await page.locator("h2", { hasText: "The state after step 1" }).waitFor();
  await visit(page, "explore/three-phase", "h2:has-text('The first state')");
  await page.click("#search");
  await headline(page, /An invariant is violated/);
});

test("a violation is explained by the steps that led to it", async (t) => {
  const page = await opened(t, "#run");
  await page.click("text=A follower acknowledges an entry");
  await headline(page, /raft-R16 is violated/);
  assert.match(await page.locator("h2").first().innerText(), /^15 of 32 steps/);
  await page.click("text=Without the bug");
  await page.locator("h2", { hasText: "Without the bug, every invariant holds" }).waitFor();
  assert.equal(await page.locator(".moment .violated").count(), 0);
  await page.click("text=With the bug");
  await page.click(".causes button:has-text('n2 receives from n1: append')");
  assert.match(await page.locator("[aria-label=Step]").innerText(), /~> n1: appended t1 up to 1/);
  assert.equal(await page.innerText(".moment time"), "174 ms");
  await page.click("#shrink");
  await page.locator("h2", { hasText: /^12 of/ }).waitFor();
  assert.match(await page.evaluate(() => location.hash), /^#run\/raft@1.*scenario=list/);
});

test("going back to a smaller cluster deselects a missing node", async (t) => {
  const page = await opened(t, START, { reducedMotion: "reduce" });
  await page.selectOption("#nodes", "7");
  await page.click("[data-node=n7]");
  await page.goBack();
  await page.locator("[data-node=n7]").waitFor({ state: "detached" });
  await page.click("[data-node=n1]");
  await page.locator("[aria-label='Faults of n1']").waitFor();
});

test("an invalid address is explained", async (t) => {
  const page = await opened(t, "#run/mesh@2,seed=1", { reducedMotion: "reduce" });
  assert.match(await page.innerText("[role=alert]"), /no picture of mesh/);
  await visit(page, "raft@1,nodes=99", "h1:has-text('no run')");
  assert.match(await page.locator("main").innerText(), /nodes is 99, but must be a whole number/);
  await page.click("text=Start a new run");
  await headline(page, /No leader/);
});
