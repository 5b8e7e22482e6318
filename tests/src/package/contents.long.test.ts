/** Checks what someone gets who has nothing but the package: its README, its guides, and the cost of its client. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { run } from "@quorate/testkit/programs";
import { build } from "esbuild";

import { codeOf, exampleOf } from "./documented-code.ts";
import { PAGES } from "./guide-modules.ts";
import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";

const installed = new InstalledPackage();
const PACKAGE = path.join(installed.directory, "node_modules/quorate");
before(() => installed.install());
after(() => installed.remove());

function read(file: string): string {
  return fs.readFileSync(path.resolve(PACKAGE, file), "utf8");
}

function filesIn(directory: string): readonly string[] {
  return fs.readdirSync(directory, { recursive: true, encoding: "utf8" });
}

test("the code of the first steps runs on their cluster, and prints what its comments say", async (t) => {
  const command = exampleOf("Start a cluster", "package/README.md").trim();
  const up = installed.start(`${command} --port-base 0 --json`);
  t.after(() => up.interrupt());
  const [ready] = await up.prints(/^.*"event":"ready".*\n/m, COMMAND_MS);
  const [{ etcd }] = JSON.parse(ready).nodes;
  const examples = codeOf("package/README.md");
  assert.ok(examples.length >= 3);
  for (const code of examples) {
    installed.write("example.ts", code);
    const line = `env QUORATE_ENDPOINTS=${etcd} node example.ts`;
    if (code.includes("q.every")) {
      // A cron job never ends by itself.
      const job = installed.start(line);
      await job.prints(/^cleaning up$/m, COMMAND_MS).finally(() => job.interrupt());
      continue;
    }
    const output = await installed.succeeds(line);
    const stated = Array.from(code.matchAll(/console\.log.*; \/\/ (.*\n)/g), ([, comment]) => comment);
    if (stated.length > 0) assert.equal(output, stated.join(""));
    else assert.match(output, /pass 1/);
  }
});

test("the first steps name every entry point", () => {
  for (const subpath of Object.keys(JSON.parse(read("package.json")).exports)) {
    const name = `\`quorate${subpath.slice(1)}\``;
    assert.ok(["./package.json", "./types/*.js"].includes(subpath) || read("package/README.md").includes(name), name);
  }
});

test("the package has the guides and the deployment files, and no link in them is broken", () => {
  for (const file of filesIn(path.join(ROOT, "deploy"))) {
    assert.ok(fs.existsSync(path.join(PACKAGE, "deploy", file)), file);
  }
  assert.match(read("README.md"), /\]\(docs\/operating\/deployment\.md\)/);
  const pages = filesIn(PACKAGE).filter((file) => file.endsWith(".md") && !file.startsWith("deploy"));
  for (const page of pages) {
    const prose = read(page).replaceAll(/^```[^]*?^```|^<!--[^]*?-->|`[^`\n]*`/gm, "");
    for (const [, target] of prose.matchAll(/\]\((?!\w+:)([^)#\s]+)/g)) {
      const file = path.join(PACKAGE, path.dirname(page), target!);
      // The pages for contributors also link to the source code, which only the repository has.
      if (!PAGES.includes(page) && !file.endsWith(".md")) continue;
      assert.ok(file.startsWith(PACKAGE) && fs.existsSync(file), `${page} links to ${target}`);
    }
  }
});

test("neither the package nor a dependency has an install script", () => {
  const { scripts, optionalDependencies } = JSON.parse(read("package.json"));
  // The manifest also has the scripts for a clone. Of those, only `prepare` can run by itself, and only for a Git
  // address.
  for (const name of ["preinstall", "install", "postinstall"]) assert.equal(scripts[name], undefined, name);
  const installedPackages = Object.entries<{ hasInstallScript?: true }>(
    JSON.parse(read("../.package-lock.json")).packages,
  );
  assert.ok(installedPackages.length > 10);
  for (const [name, { hasInstallScript }] of installedPackages) assert.equal(hasInstallScript, undefined, name);
  const { packages } = JSON.parse(read(path.join(ROOT, "package-lock.json")));
  for (const name of Object.keys(optionalDependencies)) {
    const locked = packages[`node_modules/${name}`];
    const needs = [locked.hasInstallScript, locked.dependencies, locked.optionalDependencies];
    assert.deepEqual(needs, [undefined, undefined, undefined], name);
  }
});

test("importing the client loads a small part of the package", async () => {
  installed.write(
    "loaded.cjs",
    `require("quorate");
    const files = Object.keys(require.cache).filter((file) => file !== __filename);
    const bytes = files.reduce((sum, file) => sum + require("node:fs").statSync(file).size, 0);
    console.log(JSON.stringify({ bytes, files: files.length }));`,
  );
  const { bytes, files } = JSON.parse(await installed.succeeds("node loaded.cjs"));
  assert.ok(bytes < 350_000 && files <= 3, `${bytes} bytes in ${files} files`);
});

test("every way to get a client gives an instance of the exported class", async () => {
  installed.write(
    "class.mjs",
    `import { connect, Quorate } from "quorate";
    import { Cluster } from "quorate/testing";
    const cluster = await Cluster.start({ nodes: 1 });
    const q = connect(cluster.endpoints);
    await q.put("a", "1");
    console.log(Quorate.name, q instanceof Quorate, cluster.connect() instanceof Quorate);
    await q.close();
    await cluster.close();`,
  );
  assert.equal(await installed.succeeds("node class.mjs"), "Quorate true true\n");
});

for (const [format, outfile] of [
  ["esm", "server.mjs"],
  ["cjs", "server.cjs"],
] as const) {
  test(`a bundle with a node (${format}) says what to do, and that advice works`, async () => {
    const contents = `import { Node } from "quorate/node";
      const node = new Node({ name: "n1", dataDir: "${format}" });
      node.start().then(() => node.close());`;
    const stdin = { contents, resolveDir: installed.directory };
    const options = { stdin, absWorkingDir: installed.directory, format, outfile, bundle: true };
    await build({ ...options, platform: "node" });
    const { stderr } = await installed.shell(`node ${outfile}`);
    assert.match(stderr, /Error: quorate\/node cannot run from a bundle.*--external:quorate/);
    await build({ ...options, platform: "node", external: ["quorate"] });
    await installed.succeeds(`node ${outfile}`);
  });
}

test("a stack trace names functions and classes as the source does", async () => {
  installed.write(
    "trace.mjs",
    `import { connect } from "quorate";
    try { connect("127.0.0.1:1", { timeout: 1 }); } catch (error) { console.log(error.stack); }`,
  );
  const frames = (await installed.succeeds("node trace.mjs")).matchAll(/at (?:new )?([\w$.]+) \(.*node_modules/g);
  const names = Array.from(frames, ([, name]) => name!.split(".")).flat();
  assert.ok(names.length >= 2, names.join());
  for (const name of names) {
    const { status } = await run("git", ["-C", ROOT, "grep", "-qE", `(function|class) ${name}\\b`, "--", "*/src/*.ts"]);
    assert.equal(status, 0, `the source has no ${name}`);
  }
});

test("the line that a stack trace names is readable, and the package says which source file it comes from", async () => {
  const [, file = "", line] = /at \S+ \((.*node_modules[^:]*):(\d+)/.exec(await installed.succeeds("node trace.mjs"))!;
  const lines = read(file).split("\n").slice(0, Number(line));
  assert.match(lines.at(-1)!, /^\s+.{0,160}\bthrow new TypeError\(.{0,160}$/);
  const source = lines.findLast((each) => each.startsWith("// "))!.slice(3);
  assert.ok(fs.existsSync(path.join(ROOT, source)), source);
});

test("the package has the build that the tests and the benchmarks run", () => {
  const build = path.join(ROOT, "dist");
  const files = filesIn(build).filter((file) => file.endsWith(".js"));
  assert.ok(files.includes("quorate.js"));
  for (const file of files) assert.ok(read(`dist/${file}`) === read(path.join(build, file)), file);
});

test("no code is in a folder named node_modules, where the package's own manifests would not apply", () => {
  const misplaced = filesIn(path.join(PACKAGE, "dist")).filter((file) => file.includes("node_modules"));
  assert.deepEqual(misplaced, []);
});
