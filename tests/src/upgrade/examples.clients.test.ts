/**
 * Compiles and runs the last release's examples, unchanged, against the current package. An example may fail only if
 * the "Upgrading" section of the changelog names its file, as in `examples/order.ts`.
 *
 * The examples that are whole projects are only compiled, because they are servers that need a browser or a client.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";

import { LAST_RELEASE } from "@quorate/testkit/releases";

import { compile } from "../package/compile.ts";
import { InstalledPackage } from "../package/installed-package.ts";
import { programsIn, runExample } from "../package/run-example.ts";
import { UpgradeSteps } from "./upgrade-steps.ts";

const { name, project } = LAST_RELEASE;
const steps = new UpgradeSteps(LAST_RELEASE);
const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

// The examples spend most of their time waiting for elections and leases, so more of them run than there are cores.
describe(`from ${name}, an example prints what it did, unless the changelog names it`, { concurrency: 3 }, () => {
  for (const program of programsIn(path.join(project, "examples"))) {
    const file = `examples/${program}`;
    const skip = steps.mentions(file) && "the changelog gives its step";
    test(file, { skip }, (t) => runExample(t, installed, path.join(project, file)));
  }
});

// This test comes last, because it links other packages into the installation, which the runs above copy.
test(`from ${name}, every example compiles, unless the changelog names it`, async () => {
  const files = fs.globSync("examples/**/*.ts", { cwd: project });
  assert.notEqual(files.length, 0, "the release has examples");
  const sources = files.map((file) => ({ file, source: fs.readFileSync(path.join(project, file), "utf8") }));
  const projects = fs.globSync("examples/*/package.json", { cwd: project }).map((file) => path.dirname(file));
  const errors = (await compile(installed, sources, projects)).filter(({ file }) => !steps.mentions(file));
  assert.equal(errors.map(({ whole }) => whole).join(""), "");
});
