/** Runs each program of `examples/` as its first comment describes, and compares the output with its last comment. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";

import { run } from "@quorate/testkit/programs";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";

const EXAMPLES = path.join(ROOT, "examples");
const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

describe("an example works in an empty folder", { concurrency: 2 }, () => {
  for (const file of fs.readdirSync(EXAMPLES).filter((name) => name.endsWith(".mjs"))) {
    test(file, async (t) => {
      const text = fs.readFileSync(path.join(EXAMPLES, file), "utf8");
      const index = fs.readFileSync(path.join(EXAMPLES, "README.md"), "utf8");
      assert.ok(index.includes(`](${file})`), "the README lists it");
      const { packages, command, output } = instructionsIn(text);
      const folder = temporaryDirectory(t);
      fs.writeFileSync(path.join(folder, file), text);
      for (const name of packages) provide(name, folder);
      const ran = await run("sh", ["-c", `cd "$0" && exec ${command}`, folder], "", COMMAND_MS);
      assert.deepEqual([ran.status, ran.stdout], [0, output], ran.stderr);
    });
  }
});

function instructionsIn(text: string): { packages: string[]; command: string; output: string } {
  const [, install, command] = /^\/\/ {5}npm install (.+)\n\/\/ {5}(.+)$/m.exec(text) ?? [];
  const [, output] = text.split("\n// Prints:\n");
  assert.ok(install && command, "the first comment has a line `npm install …` and the command");
  assert.ok(output, "the last comment begins with a line `Prints:`");
  const packages = install.split(" ").map((name) => name.replace(/(?<=.)@.*/, ""));
  return { packages, command, output: output.replaceAll(/^\/\/ ?/gm, "") };
}

/** Other packages are those of the workspaces. Quorate is copied, so that it finds its optional peers only in the folder. */
function provide(name: string, folder: string): void {
  const target = path.join(folder, "node_modules", name);
  fs.mkdirSync(path.dirname(target), { recursive: true });
  if (name !== "quorate") return fs.symlinkSync(path.join(ROOT, "node_modules", name), target);
  fs.cpSync(path.join(installed.directory, "node_modules/quorate"), target, { recursive: true });
}
