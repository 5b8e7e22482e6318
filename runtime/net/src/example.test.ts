import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";

const root = path.join(import.meta.dirname, "..");

test("the example of the README runs", () => {
  const [, example = ""] = /```js\n(.*?)```/s.exec(readFileSync(path.join(root, "README.md"), "utf8"))!;
  const client = `
    import net from "node:net";
    net.connect(address).on("data", (answer) => {
      console.log(answer.subarray(4).toString());
      process.exit();
    }).write(Buffer.from([0, 0, 0, 2, 104, 105]));`;
  const flags = ["--input-type=module", "--eval", example + client];
  assert.equal(execFileSync(process.execPath, flags, { cwd: root, encoding: "utf8" }), "hi\n");
});
