/** Tests `simulate` from the packed package: the guide in an empty folder, and each test runner. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";

import { blocksOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";

const TOOLS = peerFile("tools", "node_modules");

const installed = new InstalledPackage();
const postgres = new PostgresServer();
/** Trace files go into the test's folder. Without NODE_TEST_CONTEXT, an inner `node --test` reports to us as text. */
const ENV = `env -u NODE_TEST_CONTEXT TMPDIR=${installed.directory} DATABASE_URL=${postgres.url} PGPASSWORD=${postgres.password}`;
before(async () => {
  await installed.install();
  fs.symlinkSync(path.join(TOOLS, "vitest"), path.join(installed.directory, "node_modules/vitest"));
  for (const name of ["express", "pg"])
    fs.symlinkSync(peerFile("services", `node_modules/${name}`), path.join(installed.directory, "node_modules", name));
  fs.symlinkSync(
    peerFile("job-queues", "node_modules/pg-boss"),
    path.join(installed.directory, "node_modules/pg-boss"),
  );
  // Each project finds its packages in its own folder, and Quorate in the folder above.
  for (const name of ["job-queues", "libraries", "services"]) {
    const project = path.join(installed.directory, name);
    fs.cpSync(path.join(ROOT, "tests", name), project, { recursive: true });
    fs.symlinkSync(peerFile(name, "node_modules"), path.join(project, "node_modules"));
  }
  await postgres.start(["fsync=off"]);
});
after(() => installed.remove());
after(() => postgres.remove());

test("each test in the guide passes, or fails with the text that the guide shows after it", async () => {
  const blocks = blocksOf("docs/guides/simulation.md");
  assert.ok(blocks.some(({ language }) => language === "text"));
  for (const [i, { language, code, file = "" }] of blocks.entries()) {
    if (language !== "ts") continue;
    assert.notEqual(file, "", `no file name in:\n${code}`);
    installed.write(file, code);
    if (!file.endsWith(".test.ts")) continue;
    const command = `node --test --test-reporter=spec ${file}`;
    const { status, stdout } = await installed.shell(`${ENV} ${command}`);
    const shown = blocks[i + 1]?.language === "text" ? blocks[i + 1]!.code : undefined;
    assert.equal(status, shown === undefined ? 0 : 1, stdout);
    if (shown === undefined) continue;
    const comparable = (text: string) =>
      text.replaceAll(/\S+\.(trace\.json|timeline\.txt)/g, "").replaceAll(/\s+/g, " ");
    assert.ok(comparable(stdout).includes(comparable(shown).trim()), stdout);
    const again = await installed.shell(`${ENV} ${/QUORATE_SEED=\d+/.exec(stdout)![0]} ${command}`);
    assert.ok(comparable(again.stdout).includes(comparable(shown).trim()), again.stdout);
    const traceFile = /quorate lab (\S+)/.exec(stdout)![1]!;
    const replayed = await installed.shell(`npx quorate replay ${traceFile}`);
    assert.match(replayed.stdout, /bank receives from shop|UPDATE seats|mailer/, replayed.stderr);
  }
});

test("popular packages and a service on Hono raise no false alarm", async () => {
  await installed.succeeds(`${ENV} node --test libraries/test/*.test.js`);
});

test("tsx compiles an entry file that is not in its cache", async () => {
  // The test itself is JavaScript, so that tsx first starts its compiler's thread on a simulated host.
  installed.write(
    "tsx.cjs",
    `require("quorate/testing").simulate({ seeds: 2 }, ({ hosts }) => hosts(2, process.argv[2]));`,
  );
  for (const file of ["entry.mts", "entry.cts"]) {
    installed.write(file, `enum Uncached { version = "${file}" }`);
    await installed.succeeds(`${ENV} node --import=${import.meta.resolve("tsx")} tsx.cjs ${file}`);
  }
});

test("under tsx, an entry file is the main module and has its own ES modules", async () => {
  installed.write(
    "listens.cjs",
    `require("quorate/testing").simulate({ seeds: 2 }, ({ hosts }) => hosts(2, process.argv[2], { listens: true }));`,
  );
  installed.write("own.mjs", "let count = 0; export const next = () => ++count;");
  for (const [file, condition] of Object.entries({
    "requires.cjs": 'require.main === module && require("./own.mjs").next() === 1',
    "imports.mts":
      'import.meta.main && import.meta.url === "file://" + process.argv[1] && (await import("./own.mjs")).next() === 1',
  })) {
    installed.write(
      file,
      `if (!(${condition})) throw new Error("the check failed"); process.getBuiltinModule("http").createServer().listen(80);`,
    );
    await installed.succeeds(`${ENV} node --import=${import.meta.resolve("tsx")} listens.cjs ${file}`);
  }
});

for (const subject of ["pg", "drizzle", "prisma", "knex", "sequelize", "nest", "the bug"]) {
  test(`the shop's tests of ${subject} pass`, async () => {
    await installed.succeeds(`${ENV} node --test --test-name-pattern="${subject}" services/test/shop.test.js`);
  });
}

test("a real PostgreSQL runs in lock step, and no database of a simulation is left", async () => {
  await installed.succeeds(`${ENV} node --test services/test/postgres.test.js`);
  await installed.succeeds(`${ENV} node --test services/test/clock.test.js`);
  assert.equal(await postgres.sql("SELECT datname FROM pg_database WHERE datname LIKE 'quorate%'"), undefined);
});

test("pg-boss and Graphile Worker follow the database's virtual clock", async () => {
  await installed.succeeds(`${ENV} node --test job-queues/test/queues.test.js`);
});

/** Tests for any runner. The header of each runner provides the modules and `test`. */
const TESTS = `
const globals = () => [setTimeout, setImmediate, queueMicrotask, Date, Date.now, performance.now, Math.random, fs.readFileSync, console.log];
const failure = (body) => simulate({ seeds: 200 }, body).then(() => assert.fail("it passed"), (error) => error);

test("time is virtual, and the runner's timers stay as they were", async () => {
  const before = globals();
  await simulate({ seeds: 20, faults: [] }, ({ hosts }) =>
    hosts(2, async () => {
      const [date, now] = [Date.now(), performance.now()];
      await sleep(60000);
      await new Promise((resolve) => setTimeout(resolve, 60000));
      await new Promise((resolve) => setImmediate(resolve, 1));
      await new Promise((resolve) => queueMicrotask(resolve));
      await new Promise((resolve) => process.nextTick(resolve));
      await new Promise((resolve) => (AbortSignal.timeout(60000).onabort = resolve));
      console.log(Math.random(), crypto.randomUUID(), new Date());
      assert.deepEqual([new Date() - date, performance.now() - now], [180000, 180000]);
    }),
  );
  assert.deepEqual(globals(), before);
});

test("a failure is found and shrunk", async () => {
  const error = await failure(async ({ host }) => {
    const worker = host("worker", async () => {
      const start = Date.now();
      await sleep(100);
      check(Date.now() - start < 1000);
    });
    await worker.done;
  });
  assert.match(error.message, /^Seed \\d+ failed on the host "worker"[^]*matter \\(1 of \\d+\\):\\n.*worker is paused/);
});

test("the packed client runs in virtual time", () =>
  simulate({ seeds: 3, faults: [] }, async ({ cluster }) => {
    const q = cluster.connect();
    await q.lock("job", async (lock) => {
      await sleep(60000);
      await lock.put("key", "value");
    });
    const due = await new Promise((resolve) => q.every("tick", 1000, (run) => resolve(run.due)));
    check(Math.abs(Date.now() - due) < 2000);
  }));

test("fetch reaches a host, which has its own name and process id", () =>
  simulate({ seeds: 3, faults: [] }, async ({ host }) => {
    host("bank", (self) => self.serve(async (request) => new Response((await request.text()) + process.pid)));
    const response = await fetch("http://bank/", { method: "POST", body: "pid " });
    assert.equal(await response.text(), "pid " + (process.pid + 1));
  }));

test("each host has its own modules, and reaches PostgreSQL", () =>
  simulate({ seeds: 2, faults: [], postgres: { url: process.env.DATABASE_URL } }, async ({ hosts, postgres }) => {
    const main = typeof jest === "undefined" ? "counter.cjs" : () => jest.isolateModules(() => require("./counter.cjs"));
    await hosts(2, main, { env: { DATABASE_URL: postgres.url } });
    for (const name of ["host1", "host2"]) assert.equal(await (await fetch("http://" + name)).text(), "1");
  }));

test("stray errors and escapes fail the run, not the runner", async () => {
  for (const [text, body] of [
    [/failed on the host[^]*boom/, () => void Promise.reject(new Error("boom"))],
    [/failed on the host[^]*boom/, () => process.nextTick(() => assert.fail("boom"))],
    [/through a file/, () => fs.writeFileSync("escaped", "")],
    [/through a socket/, () => fetch("http://127.0.0.1:81")],
  ]) {
    const error = await failure(async () => { await body(); await sleep(10); });
    assert.match(error.message, text);
  }
});
`;
const COUNTER = `const pool = new (require("pg").Pool)({ connectionString: process.env.DATABASE_URL });
let count = 0;
require("node:http").createServer(async (_, response) => {
  response.end((await pool.query("SELECT $1::text AS count", [++count])).rows[0].count);
}).listen(80);`;
const IMPORTS = `import assert from "node:assert/strict";
import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { simulate } from "quorate/testing";`;
const NODE = `${IMPORTS} import { test } from "node:test"; const check = (it) => assert.ok(it);`;
const EXPECT = "const check = (it) => expect(it).toBe(true);";
const VITEST = `${IMPORTS} import { expect, test, vi } from "vitest"; ${EXPECT}`;
const JEST = `const assert = require("node:assert/strict");
const fs = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { simulate } = require("quorate/testing"); ${EXPECT}`;

const RUN_VITEST = `node ${TOOLS}/vitest/vitest.mjs run --testTimeout=${COMMAND_MS}`;
const RUN_JEST = `node ${TOOLS}/jest/bin/jest.js --testTimeout=${COMMAND_MS}`;

for (const [runner, command, file, header] of [
  ["node:test", "node --test", "node.test.mjs", NODE],
  ["Vitest", RUN_VITEST, "vitest.test.mjs", VITEST],
  ["Vitest with fake timers", RUN_VITEST, "vitest.test.mjs", `${VITEST} vi.useFakeTimers();`],
  ["Jest", RUN_JEST, "jest.test.cjs", JEST],
  ["Jest with fake timers", RUN_JEST, "jest.test.cjs", `${JEST} jest.useFakeTimers();`],
] as const) {
  test(`simulate works under ${runner}`, async () => {
    installed.write("counter.cjs", COUNTER);
    installed.write(file, header + TESTS);
    await installed.succeeds(`${ENV} ${command} ${file}`);
  });
}
