import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";

import { OPTIONAL_PACKAGES, type OptionalPackage, packageFault } from "./optional-packages.ts";

/** Creates an application with these packages, and returns the URL of a file in it. */
function fileIn(t: TestContext, file: string, versions: Readonly<Record<string, string>>): string {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-packages-"));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  for (const [name, version] of Object.entries(versions)) {
    fs.mkdirSync(path.join(folder, "node_modules", name), { recursive: true });
    fs.writeFileSync(path.join(folder, "node_modules", name, "package.json"), JSON.stringify({ version, exports: {} }));
  }
  return pathToFileURL(path.join(folder, file)).href;
}

const INSTALLED = "node_modules/quorate/dist/index.js";

test("a package is accepted from its oldest supported version up to the next major version", (t) => {
  const fits = (pg: string) => packageFault(["pg"], fileIn(t, INSTALLED, { pg })) === undefined;
  const versions = ["7.30.0", "8.3.0", "8.20.9", "8.21.0", "8.100.0", "9.21.0"];
  assert.deepEqual(versions.filter(fits), ["8.21.0", "8.100.0"]);
});

test("the oldest supported version can be a patch release", (t) => {
  const name = "@ethereumjs/vm";
  const fits = (version: string) => packageFault([name], fileIn(t, INSTALLED, { [name]: version })) === undefined;
  assert.deepEqual(["10.0.5", "10.1.1", "10.1.3", "10.2.0"].filter(fits), ["10.1.3", "10.2.0"]);
});

test("the message names the version found, the version needed and the command", (t) => {
  const from = fileIn(t, INSTALLED, { pg: "8.20.0", "@ethereumjs/util": "10.2.0" });
  assert.equal(
    packageFault(["pg", "@ethereumjs/util", "@ethereumjs/vm"], from),
    "pg 8.20.0 is installed, but Quorate needs ^8.21; @ethereumjs/vm is not installed: npm install pg@^8.21 @ethereumjs/vm@^10.1.3",
  );
});

test("in a bundle, a package that is not on the disk does not count as missing", (t) => {
  assert.equal(packageFault(["@ethereumjs/vm"], fileIn(t, "bundle.js", {})), undefined);
});

test("the versions that our own tests use are accepted", () => {
  assert.equal(packageFault(Object.keys(OPTIONAL_PACKAGES) as OptionalPackage[]), undefined);
});
