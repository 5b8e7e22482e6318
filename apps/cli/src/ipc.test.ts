import { COMMAND } from "@quorate/testkit/node-process";
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { test } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";

test("a node stops if its parent has exited while the node was loading", async (t) => {
  const dataDir = path.join(temporaryDirectory(t), "n1");
  const flags = ["--name", "n1", "--data-dir", dataDir, "--port-base", "0"];
  const node = spawn(process.execPath, [COMMAND, "serve", ...flags], {
    env: { ...process.env, NODE_TEST_CONTEXT: "" },
    stdio: ["ignore", "ignore", "ignore", "ipc"],
  });
  atEnd(t, () => node.kill("SIGKILL"));
  const exited = once(node, "exit");
  node.disconnect();
  assert.deepEqual(await exited, [0, null]);
});
