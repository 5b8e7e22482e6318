/** Checks the GitHub workflows as far as that is possible without GitHub. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { peerFile } from "@quorate/testkit/peers/installed";
import { Program, type Ran } from "@quorate/testkit/programs";

import { ROOT } from "./installed-package.ts";

const FILES = fs.readdirSync(path.join(ROOT, ".github/workflows")).map((name) => `.github/workflows/${name}`);

function read(file: string): string {
  return fs.readFileSync(path.join(ROOT, file), "utf8");
}

function actionlint(files: readonly string[], input?: string): Promise<Ran> {
  const tool = (name: string): string => peerFile("actionlint", `env/bin/${name}`);
  const args = ["-shellcheck", tool("shellcheck"), ...files];
  return new Program(tool("actionlint"), args, {}, { cwd: ROOT }).complete(input);
}

test("the workflows pass actionlint and shellcheck", async () => {
  const { status, stdout, stderr } = await actionlint(FILES);
  assert.equal(status, 0, stdout + stderr);
});

test("that check finds mistakes in a workflow and in its scripts", async () => {
  const wrong = read(".github/workflows/release.yml")
    .replace("needs: package", "needs: pakage")
    .replace('--all-tags "$image"', "--all-tags $imgae");
  const { status, stdout } = await actionlint(["-"], wrong);
  assert.equal(status, 1);
  assert.match(stdout, /pakage/);
  assert.match(stdout, /shellcheck reported/);
});

test("the scripts and files that the workflows use exist", () => {
  const text = FILES.map(read).join("\n");
  const { scripts } = JSON.parse(read("package.json")) as { readonly scripts: object };
  const used = Array.from(text.matchAll(/npm (?:run ([\w:]+)|(test))/g), ([, a, b]) => a ?? b!);
  assert.ok(used.includes("test") && used.includes("release"));
  for (const script of used) assert.ok(script in scripts, script);
  for (const file of [".ci/run", "deploy/Dockerfile"]) {
    assert.ok(text.includes(file) && fs.existsSync(path.join(ROOT, file)), file);
  }
});

test("the first release states its access, without which npm refuses provenance", () => {
  assert.match(read(".github/workflows/release.yml"), /^ +npm run release -- --access public$/m);
});
