import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";

import { Chubby } from "@quorate/chubby/client";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { addressIn, ask, run, Running } from "../harness.fixture.ts";
import { untilSignal } from "./cell.ts";

test("commands run under locks, and files are read, written and watched", async (t) => {
  const flags = ["--data-dir", temporaryDirectory(t), "--port-base", "0"];
  const node = new Running(t, ["serve", "--name", "n1", "--services", "chubby", ...flags]);
  const endpoint = addressIn(await node.line((line) => line.startsWith("n1 serves")), "http");
  const at = ["--endpoints", `chubby://${endpoint}`];
  const script = (text: string): readonly string[] => ["--", process.execPath, "--eval", text];

  // The shell exits on SIGTERM, but its child ignores the signal. The rest of the test runs in the meantime.
  const stubborn = `process.on("SIGTERM", () => {});
    process.on("SIGUSR2", () => process.exit(console.log("running")));
    console.log(process.pid); setTimeout(() => {}, 1e6)`;
  const shell = ["--", "sh", "-c", '"$@"; true', "sh", process.execPath, "--eval", stubborn];
  const parent = new Running(t, ["lock", "run", "/script", ...at, ...shell]);
  const worker = Number(await parent.line(() => true));
  const probed = once(parent.child, "exit").then(() => {
    // The worker prints "running" on SIGUSR2, which it can only do if it is still alive.
    spawnSync("sh", ["-c", `kill -s USR2 ${worker}`]);
    return parent.exited;
  });
  await ask("lock", "break", "/script", ...at);

  assert.equal((await ask("lock", "ls", ...at)).stdout, "LOCK  STATE  GENERATION  HOLDERS  WAITING\n");
  assert.match((await ask("file", "set", "/config/jobs", "4", ...at)).stdout, /^OK, generation \d/);
  // The file was written only once, at creation, so its content generation equals its instance number.
  const { stdout } = await ask("file", "get", "/config/jobs", "--json", ...at);
  const stat = JSON.parse(stdout) as { instance: number; contentGeneration: number };
  assert.equal(stat.contentGeneration, stat.instance);
  assert.equal((await ask("file", "set", "/none", "1", "--generation", "1", ...at)).status, 1);
  assert.match((await ask("file", "set", "none", "1", ...at)).stderr, /must begin with "\/"/);
  assert.equal((await ask("file", "get", "/config/jobs", ...at)).stdout, "4");
  assert.match((await ask("file", "ls", "/config", ...at)).stdout, /\/config\/jobs +1 +\d+/);
  assert.match((await ask("file", "get", "/none", ...at)).stderr, /\/none does not exist/);
  const elsewhere = "/ls/eu/config/jobs";
  assert.match((await ask("file", "get", elsewhere, ...at)).stderr, /\/cells\/eu does not exist/);
  await ask("file", "set", "/cells/eu", endpoint, ...at);
  assert.equal((await ask("file", "get", elsewhere, ...at)).stdout, "4");
  const stale = await ask("file", "set", "/config/jobs", "5", "--generation", "1", ...at);
  assert.deepEqual(
    [stale.status, stale.stderr],
    [1, "quorate: /config/jobs has changed since the given generation: read it again\n"],
  );
  const watch = new Running(t, ["file", "watch", "/config/jobs", "--json", ...at]);
  const lines = new Running(t, ["file", "watch", "/config/jobs", ...at]);
  await lines.line((line) => line === "4");
  await watch.line((line) => line.includes('"NA=="'));
  await ask("file", "set", "/config/jobs", "6", ...at);
  await watch.line((line) => line.includes('"Ng=="'));
  await lines.line((line) => line === "6");
  watch.child.kill("SIGINT");
  assert.equal(await watch.exited, 0);

  const hold = ["lock", "run", "backup", "--delay", "0", ...at];
  const wait = "console.log(process.env.QUORATE_SEQUENCER); setTimeout(() => {}, 1e6)";
  const holder = new Running(t, hold.concat(script(wait)));
  const sequencer = await holder.line((line) => line.startsWith("exclusive@"));
  assert.match((await ask("lock", "ls", ...at)).stdout, /\/locks\/backup +exclusive +\d+ +session/);
  assert.equal((await ask("lock", "check", sequencer, ...at)).status, 0);
  const refused = await run(["lock", "run", "backup", "--try", ...at, ...script("")]);
  assert.deepEqual([refused.status, refused.stderr.includes("another process holds")], [75, true]);
  const waiting = new Running(t, hold.concat(script("")));
  const queue = async (): Promise<string> => (await ask("lock", "info", "backup", ...at)).stdout;
  await until(async () => (await queue()).endsWith(" 1\n"));
  waiting.child.kill("SIGINT");
  assert.equal(await waiting.exited, 75);
  assert.match(await queue(), / 0\n$/);
  assert.equal((await ask("lock", "break", "backup", ...at)).status, 0);
  assert.equal(await holder.exited, 76);
  assert.match(holder.stderr, /the lock exclusive@\d+\/locks\/backup is lost/);
  assert.equal((await ask("lock", "check", sequencer, ...at)).status, 1);
  assert.equal((await run(["lock", "run", "backup", ...at, ...script("process.exit(7)")])).status, 7);

  const orphan = `process.on("SIGTERM", () => process.exit(console.log("ended"))); ${wait}`;
  const killed = new Running(t, ["lock", "run", "orphan", ...at, ...script(orphan)]);
  await killed.line((line) => line.startsWith("exclusive@"));
  killed.child.kill("SIGKILL");
  await killed.line((line) => line === "ended");

  assert.equal((await ask("elect", "reports", ...at)).status, 1);
  const elect = ["elect", "reports", "--value", "me", ...at];
  const leader = new Running(t, elect.concat(script("setTimeout(() => {}, 1e6)")));
  await until(async () => (await ask("elect", "reports", ...at)).stdout === "me\n");
  assert.equal(leader.stderr, "");
  const down = await ask("file", "get", "/x", "--endpoints", "127.0.0.1:1");
  assert.match(down.stderr, /no master answers \(connect ECONNREFUSED 127.0.0.1:1\)/);

  assert.equal(await probed, 76);
  assert.deepEqual(parent.lines, [String(worker)]);
});

test(
  "commands that wait for locks and changes give up soon if no master answers at first",
  { timeout: 30_000 },
  async () => {
    const nowhere = ["--endpoints", "chubby://127.0.0.1:1"];
    const commands = [
      ["lock", "run", "x", ...nowhere, "--", "true"],
      ["elect", "x", ...nowhere, "--", "true"],
      ["file", "watch", "/x", ...nowhere],
    ];
    const results = await Promise.all(commands.map((each) => ask(...each)));
    assert.deepEqual(
      results.map(({ status }) => status),
      [75, 75, 1],
    );
    for (const { stderr } of results) {
      assert.match(stderr, /^quorate: no master answers \(connect ECONNREFUSED 127.0.0.1:1\)\n$/);
    }
  },
);

test("a signal ends a wait for a master", async () => {
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    const cell = new Chubby({ endpoints: ["127.0.0.1:1"] });
    const opened = untilSignal(cell, () => cell.open("/x"));
    process.emit(signal, signal);
    assert.equal(await opened, undefined);
  }
});
