/** Without a secret, only the programs of one application form a mesh. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

const PROGRAM = `import { Mesh } from ${JSON.stringify(import.meta.resolve("./mesh.js"))};
try {
  const mesh = await Mesh.join({ name: "web", listen: "127.0.0.1:0", seeds: process.argv.slice(2) });
  mesh.counter("starts").increment();
  await mesh.replicated(mesh.members.length);
  console.log(mesh.address, mesh.counter("starts").value);
} catch (error) {
  console.log(error.reason, error.message);
}`;

test("without a secret, one package's programs share a mesh, and another application is refused", async (t) => {
  const root = temporaryDirectory(t);
  const start = async (script: string, ...seeds: readonly string[]): Promise<string> => {
    const file = path.join(root, script);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, PROGRAM);
    const program = new Program(process.execPath, [file, ...seeds]);
    atEnd(t, () => program.killed());
    await until(() => program.stdout.endsWith("\n"));
    return program.stdout.trim();
  };
  for (const directory of ["shop", "staging"]) {
    fs.mkdirSync(path.join(root, directory));
    fs.writeFileSync(path.join(root, directory, "package.json"), '{ "name": "shop" }');
  }
  const [seed] = (await start("shop/web.mjs")).split(" ");
  assert.match(await start("shop/jobs/worker.mjs", seed!), / 2$/);
  for (const other of ["staging/web.mjs", "blog/web.mjs"])
    assert.match(await start(other, seed!), /^wrongSecret .*another application.*give them the same secret/);
});
