import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import { ask } from "../harness.fixture.ts";

const PAGE = new URL("../../../../docs/start/which-protocol.md", import.meta.url);

test("compare prints the sections that it is asked for, and draws their plots at the given sizes", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-compare-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const plots = path.join(directory, "plots");
  const flags = ["--nodes", "17,4", "--svg", plots];
  const { status, stdout } = await ask("compare", "gossip", "clocks", ...flags);
  assert.equal(status, 0);
  const [, gossip, clocks] = stdout.split(/^## \w+\n/m);
  assert.ok(readFileSync(PAGE, "utf8").includes(`gossip -->\n${gossip}<!-- end -->`));
  assert.match(clocks!, /\| 4 nodes \| 17 nodes \|\n/);
  assert.deepEqual(readdirSync(plots), ["gossip-latency.svg", "gossip-messages.svg"]);
  assert.match(readFileSync(path.join(plots, "gossip-latency.svg"), "utf8"), />17</);
});

test("compare rejects what it cannot measure or draw", async () => {
  for (const [argv, reason] of [
    [["raft"], /there is no section raft, only geography, consensus, /],
    [["--nodes", "2,5"], /at least 3 nodes/],
    [["clocks", "--svg", "plots"], /only these sections have plots: consensus, /],
  ] as const) {
    const { status, stdout, stderr } = await ask("compare", ...argv);
    assert.deepEqual([status, stdout], [2, ""]);
    assert.match(stderr, reason);
  }
});
