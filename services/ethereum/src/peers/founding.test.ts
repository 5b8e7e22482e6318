import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { isMarkedFounder, markFounder } from "@quorate/host";

import { Founding, type FoundingOptions } from "./founding.ts";

function create(t: TestContext, options: Partial<FoundingOptions> = {}) {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-founding-"));
  t.after(() => fs.rmSync(dataDir, { recursive: true }));
  const events: string[] = [];
  const founding = new Founding({
    dataDir,
    founders: ["a", "b", "c", "d", "e", "f"],
    self: "a",
    hasPeers: true,
    hasBlocks: () => false,
    announce: () => events.push("announced"),
    onAgreed: () => events.push("agreed"),
    warn: (text) => events.push(text),
    ...options,
  });
  return { founding, dataDir, events };
}

test("the other founders cannot found a chain for a node whose own operator has not run quorate init", (t) => {
  const { founding, dataDir, events } = create(t);
  for (const key of "bcdef") founding.onAnnounced(key);
  founding.poll();
  assert.deepEqual(events, []);
  markFounder(dataDir);
  founding.poll();
  founding.poll();
  assert.deepEqual(events, ["announced", "agreed", "announced"]);
});

test("quorate init has no effect until more than two thirds of the founders have run it", (t) => {
  const { founding, dataDir } = create(t);
  markFounder(dataDir);
  for (const key of ["b", "b", "c", "d", "admitted later"]) founding.onAnnounced(key);
  founding.poll();
  assert.ok(!founding.isAgreed);
  founding.onAnnounced("e");
  founding.poll();
  assert.ok(founding.isAgreed);
});

test("the marker file of quorate init is deleted after the first block", (t) => {
  const { founding, dataDir, events } = create(t, { hasBlocks: () => true, founders: ["a"], hasPeers: false });
  markFounder(dataDir);
  assert.deepEqual([founding.poll(), isMarkedFounder(dataDir), events], [false, false, []]);
});

test("a single founder creates the chain only if it has no peers, and a node with another key never does", (t) => {
  const outcomes = [{ hasPeers: false }, { hasPeers: true }, { hasPeers: false, self: "b" }].map((options) => {
    const { founding, dataDir, events } = create(t, { founders: ["a"], ...options });
    markFounder(dataDir);
    founding.poll();
    return events.at(-1);
  });
  assert.match(outcomes.join("\n"), /^agreed\n.*--peers may have the chain.*\n.*does not have the key/);
});

test("a launcher that has created every founder's directory needs nobody's agreement", (t) => {
  const { founding, dataDir } = create(t);
  markFounder(dataDir, "all");
  founding.poll();
  assert.ok(founding.isAgreed);
});
