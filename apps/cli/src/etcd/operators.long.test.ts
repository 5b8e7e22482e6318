import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { run, Running } from "../harness.fixture.ts";

test("an http port that is opened for an etcd member gives a backup and changes members only with the token", async (t) => {
  const directory = temporaryDirectory(t);
  const any = "http://127.0.0.1:0";
  const urls = ["client", "peer"].map((port) => `--listen-${port}-urls=${any}`);
  const place = [`--data-dir=${directory}/data`, `--initial-cluster=default=${any}`];
  const member = new Running(t, ["etcd", ...place, ...urls], { QUORATE_HTTP_PORT: "0" });
  const line = await member.logs("default serves");
  const [, http = ""] = /http\D+(127\S+:\d+)/.exec(line) ?? assert.fail(line);
  await until(async () => (await fetch(`http://${http}/health`)).ok);

  const file = path.join(directory, "backup");
  const backup = ["backup", file, "--endpoints", http];
  const add = ["members", "add", "n2", "--address", "127.0.0.1:9", "--endpoints", http];
  for (const command of [backup, add]) {
    const ofOtherUser = await run(command, { env: { HOME: directory, USERPROFILE: directory } });
    assert.match(ofOtherUser.stderr, /only with the operator token/);
  }
  assert.ok(!fs.existsSync(file));
  assert.equal((await run(backup)).status, 0);

  // After `etcdctl member add`, a member on another machine can join without a token, but it cannot remove another
  // member.
  const statusOf = async (operation: string): Promise<number> => {
    const request = { method: "POST", headers: { "content-type": "application/json" }, body: "{}" };
    return (await fetch(`http://${http}/members/${operation}`, request)).status;
  };
  assert.deepEqual([await statusOf("claim"), await statusOf("remove")], [400, 403]);
});
