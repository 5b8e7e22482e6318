import assert from "node:assert/strict";
import { test } from "node:test";

import { peerFile } from "./peers/installed.ts";
import { Program, run } from "./programs.ts";

test("a missing peer is an error that names the remedy", async () => {
  await assert.rejects(run("no-such-program", []), /npm run peers/);
  assert.throws(() => peerFile("no-such-peer", "bin"), /npm run peers -- no-such-peer/);
});

test("waiting for output ends with the program", async () => {
  const program = new Program(process.execPath, ["--print", "process.exitCode = 3"]);
  await assert.rejects(program.prints(/other/), /ended with 3/);
  await program.prints(/3/);
});
