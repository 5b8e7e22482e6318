/** Checks the runner of `npm run tour`. The whole tour runs in clone.clients.test.ts. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { COMMAND_MS, ROOT } from "./installed-package.ts";

function startTour(t: TestContext, step: string, root = ROOT) {
  const folder = temporaryDirectory(t);
  const tour = new Program(process.execPath, [path.join(root, "tools/tour.mjs"), step], { TMPDIR: folder });
  atEnd(t, () => tour.terminate());
  return { tour, folder };
}

/** Returns the ids of the processes that have a folder in their environment, as all descendants of the tour do. */
function processesIn(folder: string): readonly string[] {
  return fs.readdirSync("/proc").filter((pid) => {
    try {
      return /^\d+$/.test(pid) && fs.readFileSync(`/proc/${pid}/environ`, "utf8").includes(folder);
    } catch {
      return false;
    }
  });
}

test("one step runs alone, and leaves no file", async (t) => {
  const { tour, folder } = startTour(t, "paxos");
  const { status, stdout } = await tour.complete("", COMMAND_MS);
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^\n\[1\/1\] Paxos[^]*12A is taken[^]*Every check has passed/);
  assert.deepEqual(fs.readdirSync(folder), []);
});

test("Ctrl-C leaves no process and no file", { skip: process.platform !== "linux" }, async (t) => {
  const { tour, folder } = startTour(t, "blockchains");
  await until("the validators run", () => processesIn(folder).length >= 7);
  process.kill(tour.pid, "SIGINT");
  assert.equal((await tour.complete("", COMMAND_MS)).status, 130);
  await until("all processes have ended", () => processesIn(folder).length === 0);
  assert.deepEqual(fs.readdirSync(folder), []);
});

test("the tour fails if an example prints something else than its last comment says", async (t) => {
  const root = temporaryDirectory(t);
  for (const file of ["package.json", "tools/tour.mjs", "examples/file-conflicts.ts"]) {
    const text = fs.readFileSync(path.join(ROOT, file), "utf8");
    fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    fs.writeFileSync(path.join(root, file), text.replace('order === "concurrent"', "false"));
  }
  fs.symlinkSync(path.join(ROOT, "node_modules"), path.join(root, "node_modules"));
  const { status, stdout } = await startTour(t, "vector-clocks", root).tour.complete("", COMMAND_MS);
  assert.equal(status, 1);
  assert.match(stdout, /FAILED: the example ended with status 0[^]*Failed: vector-clocks/);
});

test("an unknown step is refused, and the error lists the steps", async (t) => {
  const { status, stderr } = await startTour(t, "paxoss").tour.complete("", COMMAND_MS);
  assert.equal(status, 2);
  assert.match(stderr, /no step paxoss.*raft, paxos, gossip/);
});
