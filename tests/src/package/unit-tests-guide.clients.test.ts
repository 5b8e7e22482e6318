/** Runs `memory://` from the packed package in Vitest, Jest and node:test, with fake timers. `pg` is not installed. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { peerFile } from "@quorate/testkit/peers/installed";

import { filesOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage } from "./installed-package.ts";

const TOOLS = peerFile("tools", "node_modules");
const GUIDE = [...filesOf("docs/guides/unit-tests.md").values()].join("\n").replaceAll(/^import .*/gm, "");
/** Checks which clock each time follows. It needs the functions `fake` and `advance`. */
const CLOCKS = `test("each time follows its clock", async () => {
  fake();
  const HOUR = 3600000, errors = [], dues = [];
  const logger = { debug() {}, info() {}, warn() {}, error: (_, text) => errors.push(text) };
  const [q, other] = [connect("memory://clocks", { logger }), connect("memory://clocks")];
  const flags = await other.live("flags/");
  await Promise.all([1, 2, 3].map(() => q.txn(async (tx) => tx.put("flags/n", (await tx.get("flags/n") ?? "") + "+"))));
  await advance(0);
  assert.equal(flags.get("n"), "+++");
  for (const each of [q, other]) void each.every("hourly", HOUR, ({ due }) => dues.push(due / HOUR));
  void q.every("hanging", 100 * HOUR, () => new Promise(() => {}), { maxRunMs: HOUR });
  await q.lock("held", async (lock) => {
    const waiting = other.lock("held", () => {}, { timeoutMs: HOUR }).catch((error) => error.code);
    for (let hours = 0; hours < 3; hours++) await advance(HOUR);
    assert.equal(await waiting, "busy");
    await lock.put("still", "held");
  });
  assert.equal(dues.join(), "0,1,2,3");
  assert.match(errors.join(), /maxRunMs/);
  await Promise.all([q.close(), other.close()]);
});`;
const THOUSANDS = `test("thousands of jobs and stored schedules run in one advance", async () => {
  fake();
  const q = connect("memory://thousands"), syncs = q.schedules("sync"), runs = [0, 0];
  await Promise.all(Array.from({ length: 5000 }, (_, n) => syncs.set(String(n), { cron: "0 4 * * *" })));
  void syncs.run(({ put }) => put("synced", String(++runs[0])));
  for (let n = 0; n < 3000; n++) void q.every("job" + n, { cron: "0 5 * * *" }, () => runs[1]++);
  await advance(48 * 3600000);
  assert.equal(runs.join(), "10000,6000");
  await q.close();
});`;
const IMPORTS = 'import assert from "node:assert"; import { connect } from "quorate";';
const WITH_VI = `const fake = () => vi.useFakeTimers({ now: 0 }), advance = (ms) => vi.advanceTimersByTimeAsync(ms); ${GUIDE} ${CLOCKS} ${THOUSANDS}`;

const installed = new InstalledPackage();
before(async () => {
  await installed.install();
  fs.symlinkSync(path.join(TOOLS, "vitest"), path.join(installed.directory, "node_modules/vitest"));
});
after(() => installed.remove());

test("the guide's tests pass in Vitest", async () => {
  installed.write("all.test.js", `${IMPORTS} import { expect, test, vi } from "vitest"; ${WITH_VI}`);
  // In a file of its own, the job's test has to load the backend while the timers are fake.
  installed.write("job.test.ts", filesOf("docs/guides/unit-tests.md").get("job.test.ts")!);
  await installed.succeeds(`node ${TOOLS}/vitest/vitest.mjs run --testTimeout=${COMMAND_MS} all job`);
});

test("the guide's tests pass in Jest, with timers that are fake from the start", async () => {
  const header = 'const vi = jest.useFakeTimers(), assert = require("node:assert"), { connect } = require("quorate");';
  installed.write("jest.test.cjs", header + WITH_VI);
  await installed.succeeds(`node ${TOOLS}/jest/bin/jest.js --testTimeout=${COMMAND_MS} jest.test.cjs`);
});

test("fake timers work in node:test", async () => {
  installed.write(
    "native.js",
    `${IMPORTS} import { mock, test } from "node:test"; import { setImmediate } from "node:timers/promises";
    const fake = () => mock.timers.enable({ apis: ["setTimeout", "Date"] });
    async function advance(ms) { await setImmediate(); mock.timers.tick(ms); await setImmediate(); }
    ${CLOCKS}
    test("calls finish while all timers are fake", async () => {
      mock.timers.reset();
      mock.timers.enable();
      const q = connect("memory://all");
      for (let n = 0; n < 1000; n++) await q.lock("a", (lock) => lock.put("a", "1"));
    });`,
  );
  await installed.succeeds("node native.js");
});

test("Sinon's fake timers, which also replace performance.now in node:perf_hooks, cost no holder its lock", async () => {
  installed.write(
    "sinon.js",
    `${IMPORTS} import timers from "${TOOLS}/@sinonjs/fake-timers/src/fake-timers-src.js";
    let clock;
    const fake = () => (clock = timers.install()), advance = (ms) => clock.tickAsync(ms), test = (_, run) => run();
    await ${CLOCKS} clock.uninstall(); await ${THOUSANDS}`,
  );
  await installed.succeeds("node sinon.js");
});

test("a client in memory that is not closed keeps no process alive", async () => {
  installed.write(
    "open.js",
    `${IMPORTS} const q = connect("memory://open");
    q.onState(() => {});
    await Promise.all([q.register("web", "a:80"), q.discover("web"), q.live("a"), q.watch("a"), q.lease(), q.lock("a", () => {})]);`,
  );
  await installed.succeeds("node open.js");
});

test("without pg, a call on PostgreSQL says what to install", async () => {
  installed.write("missing.js", `${IMPORTS} await connect("postgres://127.0.0.1:1/shop").lock("a", () => {});`);
  assert.match(
    (await installed.shell("node missing.js")).stderr,
    /QuorateError: postgres:\/\/ needs the pg package: npm install pg/,
  );
});
