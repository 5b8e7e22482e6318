/** Tests that other commands work on the data directory of `quorate etcd`. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { ask, run, Running } from "../harness.fixture.ts";

const isRoot = process.getuid?.() === 0;
const ANY = "http://127.0.0.1:0";
const URLS = [`--listen-client-urls=${ANY}`, `--listen-peer-urls=${ANY}`, `--initial-cluster=default=${ANY}`];

/** The `--data-dir` of a stopped member, and a backup of it. */
async function stoppedMember(t: TestContext): Promise<{ dataDir: string; file: string }> {
  const [dataDir, file] = [temporaryDirectory(t), path.join(temporaryDirectory(t), "backup")];
  const member = new Running(t, ["etcd", "--data-dir", dataDir, ...URLS]);
  await member.logs(" serves ");
  await until(async () => (await ask("backup", file, "--data-dir", dataDir)).status === 0);
  member.child.kill("SIGTERM");
  await member.exited;
  return { dataDir, file };
}

test("an interrupted restore is not taken for an interrupted recovery", async (t) => {
  const { file } = await stoppedMember(t);
  const dataDir = temporaryDirectory(t);
  const member = path.join(dataDir, "member");
  await ask("restore", file, "--name=default", "--data-dir", path.join(member, "recovering"));
  const unfinished = /restore has not finished in \S+member: empty the directory/;
  assert.match((await ask("recover", "--data-dir", member, "--as=default")).stderr, unfinished);
  const forced = await run(["etcd", "--data-dir", dataDir, ...URLS, "--force-new-cluster"]);
  assert.match(forced.stderr, unfinished);
});

test("commands with the --data-dir of `quorate etcd` name the directory `member`", async (t) => {
  const { dataDir, file } = await stoppedMember(t);
  for (const command of [
    ["serve", "--name=default", "--port-base=0", "--services=etcd"],
    ["recover", "--as=default"],
    ["restore", file],
  ]) {
    const { status, stderr } = await run([...command, "--data-dir", dataDir]);
    assert.notEqual(status, 0);
    assert.ok(stderr.includes(path.join(dataDir, "member")), stderr);
  }
  assert.deepEqual(fs.readdirSync(dataDir), ["member"]);
  const other = temporaryDirectory(t);
  const { stdout } = await ask("restore", file, "--data-dir", path.join(other, "member"));
  const lines = stdout.trimEnd().split("\n");
  if (isRoot) assert.match(lines.pop()!, /^The data belongs to root\./);
  assert.ok(lines.at(-1)!.endsWith(`: quorate etcd --name n1 --data-dir ${other} …`), stdout);
});

const skip = isRoot ? false : "only root can change the owner of a file";

test("a `member` that root restores belongs to the owner of its parent", { skip }, async (t) => {
  const { dataDir, file } = await stoppedMember(t);
  const member = path.join(dataDir, "member");
  fs.rmSync(member, { recursive: true });
  fs.chownSync(dataDir, 1234, 1234);
  assert.equal((await ask("restore", file, "--data-dir", member)).status, 0);
  for (const name of ["", "FORMAT", "wal"]) {
    assert.equal(fs.statSync(path.join(member, name)).uid, 1234);
  }
});
