import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

test("on an older Node, the command says which one it needs", () => {
  const older = 'data:text/javascript,Object.defineProperty(process.versions, "node", { value: "24.1.0" })';
  const args = ["--import", older, fileURLToPath(new URL("quorate.js", import.meta.url)), "--version"];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.deepEqual([status, stderr], [1, "Quorate needs Node 26 or newer; this is 24.1.0.\n"]);
});
