import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import type { Configuration } from "@quorate/consensus";
import { createLogger } from "@quorate/net/logging";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { deleteOldData } from "./old-data.ts";

const VOTER: Configuration = {
  voters: ["n1", "n2"],
  outgoing: [],
  learners: [],
  promotable: [],
  removed: [],
  traits: [],
};
const LEARNER: Configuration = { ...VOTER, voters: ["n2"], learners: ["n1"] };
/** The oldest comes first. */
const COPIES = ["set-aside-1", "before-recovery-c", "set-aside-2", "before-recovery-b", "before-recovery-a"];
const ALL = [...COPIES, "set-aside-3", "own-1", "own-2", "own-3", "wal"];

/**
 * Runs the clean-up on a member whose second group is in the given state, and returns the directories that it deletes.
 */
async function deletedBy(t: TestContext, configuration: Configuration, fault = "", commitIndex = 5) {
  const dataDir = temporaryDirectory(t);
  for (const [age, name] of ALL.entries()) {
    fs.mkdirSync(path.join(dataDir, name));
    fs.utimesSync(path.join(dataDir, name), 1000 + age, 1000 + age);
  }
  const groups = [
    { fault: "", log: { configuration: VOTER, configurationIndex: 5, commitIndex: 5 } },
    { fault, log: { configuration, configurationIndex: 5, commitIndex } },
  ];
  let asked = 0;
  const confirmedFaultOf = async (group: (typeof groups)[number]): Promise<string> => {
    asked++;
    return group.fault;
  };
  const node = { name: "n1", groups, logger: createLogger("n1", "silent"), confirmedFaultOf };
  // The clean-up's own timer does not keep the process running.
  const alive = setInterval(() => {}, 1000);
  await deleteOldData(node, dataDir, () => asked > groups.length);
  clearInterval(alive);
  return ALL.filter((name) => !fs.existsSync(path.join(dataDir, name)));
}

test("a member that has rejoined keeps the latest two copies of its old data, of each kind", async (t) => {
  for (const configuration of [VOTER, LEARNER]) {
    assert.deepEqual(await deletedBy(t, configuration), ["set-aside-1", "before-recovery-c"]);
  }
});

test("no copy is deleted before the member votes in every group", async (t) => {
  const deleted = await Promise.all([
    deletedBy(t, VOTER, "has not caught up"),
    deletedBy(t, { ...LEARNER, promotable: ["n1"] }),
    deletedBy(t, VOTER, "", 4),
  ]);
  assert.deepEqual(deleted.flat(), []);
});
