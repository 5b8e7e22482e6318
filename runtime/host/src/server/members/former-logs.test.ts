import assert from "node:assert/strict";
import fs from "node:fs";
import { test, type TestContext } from "node:test";

import { Members } from "../health/members.fixture.ts";
import { checkFormerLogs } from "./former-logs.ts";

async function withLogsElsewhere(t: TestContext, names?: readonly string[]): Promise<Members> {
  const members = new Members(t, names);
  members.optionsOf = (name) => ({ logDir: members.file(`${name}-log`) });
  await members.found();
  return members;
}

test("a single member with an empty directory does not start beside its log, and changes nothing", async (t) => {
  const members = await withLogsElsewhere(t, ["n1"]);
  await members.stop("n1");
  fs.renameSync(members.file("n1"), members.file("unmounted"));
  await assert.rejects(members.start("n1"), /n1 is empty, but an earlier data directory .* mount it and start again/);
  assert.ok(!fs.existsSync(members.file("n1")));
  assert.equal(fs.readdirSync(members.file("n1-log")).length, 1);
  fs.renameSync(members.file("unmounted"), members.file("n1"));
  await members.start("n1");
  await members.serves("n1", "first");
});

test("a member that has lost its data directory rejoins beside its log, also if its settings list nobody else", async (t) => {
  const members = await withLogsElsewhere(t);
  await members.stop("n3");
  fs.rmSync(members.file("n3"), { recursive: true });
  const alone = new Map([["n3", { host: "127.0.0.1", port: 0 }]]);
  const options = { name: "n3", dataDir: members.file("n3"), logDir: members.file("n3-log"), members: alone };
  assert.equal(await checkFormerLogs(options, { warn: () => {} }), true);
  await members.start("n3");
  await members.serves("n3", "first");
});

test("members that have all lost their data directories found no cluster beside their logs, also after a restart", async (t) => {
  const members = await withLogsElsewhere(t);
  await members.stop(...members.names);
  for (const name of members.names) fs.rmSync(members.file(name), { recursive: true });
  for (let start = 0; start < 2; start++) {
    const all = await Promise.all(members.names.map((name) => members.start(name)));
    for (const { node } of all) assert.deepEqual(node.admissionStatus!.wait, { type: "addition" });
    await members.stop(...members.names);
  }
});
