/**
 * ZooKeeper's own clients, unmodified, with three servers that are killed, paused and cut off:
 * Curator's recipes, zkCli.sh, and clients with a history that must be linearizable.
 */

import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { Program, run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { ZooKeeperHistory } from "./history.ts";

/** Directory of Debian's Java packages. */
const JARS = "/usr/share/java/*";
const RECIPES = fileURLToPath(new URL("../../java/CuratorRecipes.java", import.meta.url));
const DEADLINE_MS = 280_000;
/** How long the history is recorded: long enough for each fault to hit both a leader and a follower. */
const HISTORY_MS = 25_000;
/** Number of zkCli.sh commands to run. Each takes a second or more. */
const COMMANDS = 15;

test("Curator's recipes work while servers are killed, paused and cut off", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.startProxied();
  const classes = path.join(ensemble.directory, "classes");
  const compiled = await run("javac", ["-nowarn", "-cp", JARS, "-d", classes, RECIPES], "", 60_000);
  assert.equal(compiled.status, 0, compiled.stderr);
  const recipes = ["-cp", `${JARS}:${classes}`, "CuratorRecipes", ensemble.servers, "15"];
  const { status, stdout, stderr } = await ensemble.disturbDuring(run("java", recipes, "", DEADLINE_MS));
  assert.equal(status, 0, `${stdout}\n${stderr.slice(-2000)}`);
  assert.equal(stdout.match(/^ok /gm)?.length, 10);
});

test("writes and synced reads are linearizable while servers are killed, paused and cut off", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.startProxied();
  const history = new ZooKeeperHistory(t, ensemble);
  await history.start();
  await ensemble.disturbDuring(pause(HISTORY_MS));
  const operations = await history.check();
  assert.ok(history.acknowledged > 50, `${history.acknowledged} writes of ${operations} operations`);
  t.diagnostic(`${operations} operations, ${history.acknowledged} acknowledged writes`);
});

test("a session of zkCli.sh prints the lines that scripts parse", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start();
  const script = ["create /t hello", "get /t", "create -s /t/s- 1", "ls /t", "getAllChildrenNumber /", "quit"];
  const cli = ["-cp", JARS, "org.apache.zookeeper.ZooKeeperMain", "-server", ensemble.servers];
  const { stdout, stderr } = await run("java", cli, `${script.join("\n")}\n`, 60_000);
  assert.match(stderr, /^Created \/t$/m);
  assert.match(stdout, /^hello$/m);
  assert.match(stdout, /^\[s-0000000000\]$/m);
  assert.match(stdout, /^5$/m);
});

test("a session of zkCli.sh and its ephemeral node outlive servers that are killed, paused and cut off", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.startProxied();
  const server = ["-server", ensemble.servers];
  const cli = new Program("java", ["-cp", JARS, "org.apache.zookeeper.ZooKeeperMain", ...server]);
  t.after(() => cli.kill());
  // A command fails while the client connects to another server, so it is repeated.
  const ask = (line: string, answer: RegExp): Promise<boolean> => {
    return until(`zkCli.sh answers ${line}`, async () => {
      cli.write(`${line}\n`);
      await pause(1000);
      return answer.test(`${cli.stdout}\n${cli.stderr}`);
    });
  };
  await ask("create -e /alive yes", /^Created \/alive$/m);
  const talk = async (): Promise<void> => {
    for (let number = 0; number < COMMANDS; number++) {
      const created = new RegExp(`(Created|already exists:) /after-${number}$`, "m");
      await ask(`create /after-${number}`, created);
    }
  };
  await ensemble.disturbDuring(talk());
  await ask("get /alive", /^yes$/m);
  cli.write("quit\n");
  assert.equal(await cli.ended(), 0);
});
