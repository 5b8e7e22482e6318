/**
 * Checks every protocol and every other view in a browser: in light mode on a laptop screen, and in dark mode on a
 * phone screen.
 */

import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";

import { encodeRun, play, runOfSeed, type Subject, type TraceFile } from "@quorate/lab";

import { GROUPS } from "../side-by-side/comparison.ts";
import { newRun, Session } from "../play/session.ts";
import { loadDisplay, PROTOCOLS } from "../protocols/catalogue.ts";
import { ServedPage, visit } from "./browser.fixture.ts";
import { EXAMPLES } from "./run-examples.ts";
import { assertAccessible, assertFits, LAPTOP, PHONE, showOn } from "./views.fixture.ts";

const EARLY_MS = 3_000;

// Load the displays before declaring any test, because the test runner exits as soon as it has no test left.
const DISPLAYS = await Promise.all(PROTOCOLS.map(({ name }) => loadDisplay(name)));

const served = new ServedPage();
after(() => served.close());
afterEach(() => assert.deepEqual(served.problems.splice(0), []));
const page = await served.open("#lessons", { reducedMotion: "reduce" });

async function assertOnBothScreens(part?: string): Promise<void> {
  for (const screen of [LAPTOP, PHONE]) {
    await showOn(page, screen);
    await assertFits(page);
    await assertAccessible(page, part);
  }
}

/** Finds a seed for which one of the protocol's planted bugs causes a violation early in the run. */
function failingSeed(subject: Subject): { readonly line: string; readonly verdict: string } {
  for (let seed = 1; seed <= 20; seed++) {
    for (const { name: bug, scenarios, settings = {} } of subject.bugs) {
      const run = runOfSeed(subject, seed, { bug, scenario: scenarios[0] ?? "swarm", given: settings });
      const { finding } = play(subject, { ...run, until: EARLY_MS });
      if (finding === undefined) continue;
      return { line: encodeRun(run, subject), verdict: `${finding.invariant} is violated` };
    }
  }
  return assert.fail(`no planted bug of ${subject.name} is found`);
}

for (const [at, { name }] of PROTOCOLS.entries()) {
  const display = DISPLAYS[at]!;
  const picture = `[aria-label="Picture: ${display.title}"] > *`;

  test(`${name}: the picture and its actions fit both screens, and lead to the lessons`, async () => {
    const session = new Session(display, newRun(display, 1));
    display.opening?.(session);
    session.seek(session.nowMs + 4_000 * (display.speed ?? 0.1));
    await visit(page, session.line, `.play ${picture}`);
    if ((await page.locator(".node-acts").count()) === 0) await page.keyboard.press("1");
    await assertOnBothScreens();
    await page.click("#to-lessons");
    await page.waitForSelector(`#lessons-${name}:focus`);
  });

  test(`${name}: a failing seed opens in the picture, at the violation`, async () => {
    const { line, verdict } = failingSeed(display.subject);
    await visit(page, `run/${line}`, `.explained ${picture}`);
    assert.equal(await page.innerText("h1"), verdict);
    assert.equal(await page.innerText(".moment .violated"), verdict);
    await assertOnBothScreens(".first");
    await page.locator("#time").press("Home");
    assert.equal(await page.locator(".moment .violated").count(), 0);
  });
}

const OTHER_VIEWS = [
  ["lessons", ".chapters"],
  ["run", "#line"],
  [`run/${EXAMPLES[0]![1]}`, ".causes"],
  ["explore", "a[href='#explore/zab']"],
  ["explore/paxos/0.0", ".explore"],
  ["raft@1,nodes=99", ".problem"],
  ...GROUPS.map(({ name }) => [`side-by-side/${name},until=700,do=500.ask`, `option[value=${name}]:checked >> ..`]),
] as const;

for (const [address, selector] of OTHER_VIEWS) {
  test(`#${address} fits both screens`, async () => {
    await visit(page, address, selector);
    await assertOnBothScreens();
  });
}

test("a trace file is drawn, and shows the nodes' states at the selected step", async () => {
  const send = { type: "send", to: "b", text: "ping", eager: false, delays: [4] } as const;
  const trace: TraceFile = {
    format: "quorate-trace-1",
    title: "seed 7",
    nodes: ["a", "b"],
    events: [
      { step: 1, atMs: 1, node: "a", kind: "timer", text: "tick", effects: [send], state: "sent" },
      { step: 2, atMs: 5, node: "b", kind: "message", from: "a", cause: 1, text: "ping", effects: [] },
      { step: 2, atMs: 6, node: "a", kind: "stop", text: "", effects: [] },
    ],
    failure: "a has forgotten",
  };
  await page.route("**/trace.json", (route) => route.fulfill({ json: trace }));
  await visit(page, "trace", ".trace-rows");
  assert.equal(await page.innerText("h1"), "a has forgotten");
  assert.equal(await page.locator(".trace-lanes .message").count(), 1);
  assert.match(await page.innerText(".trace-details"), /a down/);
  await page.dispatchEvent("body", "keydown", { key: "ArrowUp" });
  assert.match(await page.innerText(".trace-details"), /b receives from a: ping[^]*a up sent/);
  await assertOnBothScreens();
});
