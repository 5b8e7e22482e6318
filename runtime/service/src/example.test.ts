import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";

const root = path.join(import.meta.dirname, "..");

/** Code that runs the README's gateway on a node with a journal, and sends it one command. */
const USE = `
  import { mkdtempSync, rmSync } from "node:fs";
  import { tmpdir } from "node:os";
  import net from "node:net";
  import { Journal } from "@quorate/consensus/conformance";
  import { Node } from "@quorate/host";
  const dataDir = mkdtempSync(tmpdir() + "/quorate-example-");
  const members = new Map([["n1", { host: "127.0.0.1", port: 0 }]]);
  const node = new Node({ name: "n1", members, dataDir, onFatal: (error) => { throw error; } });
  const group = node.replicate({ id: 1, name: "journal", machine: new Journal() });
  await node.start();
  await group.read("linearizable");
  const address = await serve(node, group).listen({ host: "127.0.0.1", port: 0 });
  net.connect(address).on("data", async (answer) => {
    console.log(answer[4]);
    await node.stop();
    rmSync(dataDir, { recursive: true });
    process.exit();
  }).write(Buffer.from([0, 0, 0, 2, 104, 105]));`;

test("the example in the README runs", () => {
  const readme = readFileSync(path.join(root, "README.md"), "utf8");
  const [, example = ""] = /```js\n(.*?)```/s.exec(readme)!;
  const flags = ["--input-type=module", "--eval", example + USE];
  assert.equal(execFileSync(process.execPath, flags, { cwd: root, encoding: "utf8" }), "0\n");
});
