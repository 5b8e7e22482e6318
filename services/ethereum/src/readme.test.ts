import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

test("the example of the README runs", async (t) => {
  const readme = fs.readFileSync(new URL("../README.md", import.meta.url), "utf8");
  const example = /```ts\n(.*?)```/s.exec(readme)![1]!;
  // Write the example inside this package, so that its imports resolve.
  const file = fileURLToPath(new URL(`readme-example-${process.pid}.mjs`, import.meta.url));
  fs.writeFileSync(file, example);
  t.after(() => fs.rmSync(file));
  const { stdout } = await promisify(execFile)(process.execPath, [file]);
  assert.equal(stdout, "block 0n\n");
});
