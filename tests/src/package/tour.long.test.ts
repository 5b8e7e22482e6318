/** Checks the runner of `npm run tour`. The whole tour runs in clone.clients.test.ts. */

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { COMMAND_MS, ROOT } from "./installed-package.ts";

const NEEDS_PROC = { skip: process.platform !== "linux" && "only Linux lists processes in /proc" };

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

/** Copies some of the repository's files into an empty folder, each changed by `edit`, and returns that folder. */
function copyOf(t: TestContext, files: readonly string[], edit = (text: string) => text): string {
  const root = temporaryDirectory(t);
  for (const file of files) {
    fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    fs.writeFileSync(path.join(root, file), edit(fs.readFileSync(path.join(ROOT, file), "utf8")));
  }
  return root;
}

/** Runs the tour's step on vector clocks after replacing a text in its example. */
function runBrokenStep(t: TestContext, text: string, replacement: string) {
  const files = ["package.json", "tools/tour.mjs", "examples/file-conflicts.ts"];
  const root = copyOf(t, files, (content) => content.replace(text, replacement));
  for (const folder of ["node_modules", "dist"]) fs.symlinkSync(path.join(ROOT, folder), path.join(root, folder));
  return startTour(t, "vector-clocks", root).tour.complete("", COMMAND_MS);
}

test("one step runs alone, and leaves no file", async (t) => {
  const { tour, folder } = startTour(t, "paxos");
  const { status, stdout } = await tour.complete("", COMMAND_MS);
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^\n\[1\/1\] Paxos[^]*12A is taken[^]*Every check has passed/);
  assert.deepEqual(fs.readdirSync(folder), []);
});

test("Ctrl-C leaves no process and no file", NEEDS_PROC, async (t) => {
  const { tour, folder } = startTour(t, "blockchains");
  await until("the validators run", () => processesIn(folder).length >= 7);
  process.kill(tour.pid, "SIGINT");
  assert.equal((await tour.complete("", COMMAND_MS)).status, 130);
  await until("all processes have ended", () => processesIn(folder).length === 0);
  assert.deepEqual(fs.readdirSync(folder), []);
});

test("each step of preparing a clone makes other commands wait, and Ctrl-C ends it at once", NEEDS_PROC, async (t) => {
  const root = copyOf(t, ["package-lock.json", "tools/setup.mjs"]);
  const write = (file: string, text: string) => {
    fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    fs.writeFileSync(path.join(root, file), text, { mode: 0o755 });
  };
  // These stand-ins for npm, the build and the compiler never end. Like the real npm, the first one ignores Ctrl-C.
  const hang = "new Promise(() => setInterval(() => {}, 1000))";
  write("npm", "#!/bin/sh\ntrap '' INT\necho npm $1 >&2\nexec sleep 600\n");
  write("tools/build.mjs", `export const isBuilt = () => "BUILT" in process.env, build = () => ${hang};`);
  write("node_modules/typescript/bin/tsc", `console.error("tsc runs"); ${hang};`);
  // This is what `npm start` leaves behind, so the first installation only adds the missing packages.
  const lockHash = hash("sha256", fs.readFileSync(path.join(root, "package-lock.json")));
  write("node_modules/.quorate-setup", `${lockHash} product`);
  const start = (more = {}) => {
    const variables = { PATH: `${root}:${process.env["PATH"]}`, ...more };
    const setup = new Program(process.execPath, [path.join(root, "tools/setup.mjs")], variables);
    atEnd(t, () => setup.terminate());
    return setup;
  };
  /** Once `holder` has reached a step, starts a command that must wait, and interrupts `holder`. */
  const takeOver = async (holder: Program, step: string, variables = {}) => {
    await holder.until(`it prints "${step}"`, () => holder.stderr.includes(step));
    const next = start(variables);
    await next.until("it waits", () => next.stderr.includes("Waiting for another command"));
    assert.doesNotMatch(next.stderr, /Installing|Building|tsc/);
    assert.equal(await holder.interrupt(), 130);
    return next;
  };

  const second = await takeOver(start(), "npm install");
  // The first installation was interrupted, so the second starts from scratch.
  await second.until("it installs from scratch", () => second.stderr.includes("npm ci"));
  write("node_modules/.quorate-setup", lockHash);
  const builder = await takeOver(second, "npm ci");
  const compiler = await takeOver(builder, "Building the package", { BUILT: "yes" });
  const last = await takeOver(compiler, "tsc runs");
  assert.equal(await last.interrupt(), 130);
  await until("all processes have ended", () => processesIn(root).length === 0);
});

test("the tour fails if an example prints something else than its last comment says", async (t) => {
  const { status, stdout } = await runBrokenStep(t, 'order === "concurrent"', "false");
  assert.equal(status, 1);
  assert.match(stdout, /FAILED: the example ended with status 0[^]*Failed: vector-clocks/);
});

test("the tour fails if an example prints the right lines, but ends with an error", async (t) => {
  const { status, stdout } = await runBrokenStep(t, "\n\n// Prints:", "\nprocess.exitCode = 3;\n// Prints:");
  assert.equal(status, 1);
  assert.match(stdout, /FAILED: the example ended with status 3/);
});

test("an unknown step is refused, and the error lists the steps", async (t) => {
  const { status, stderr } = await startTour(t, "paxoss").tour.complete("", COMMAND_MS);
  assert.equal(status, 2);
  assert.match(stderr, /no step paxoss.*raft, paxos, gossip/);
});
