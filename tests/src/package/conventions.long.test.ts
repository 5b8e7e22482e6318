import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { InstalledPackage, ROOT } from "./installed-package.ts";

test("every public object of the packed package follows the conventions", async (t) => {
  const installed = new InstalledPackage();
  t.after(() => installed.remove());
  await installed.install();
  // The adapter for Socket.IO, and transactions, need these optional packages.
  for (const name of ["socket.io", "pg"]) {
    fs.symlinkSync(
      path.join(ROOT, "node_modules", name),
      path.join(installed.directory, "node_modules", name),
      "junction",
    );
  }
  const checks = "call-checks.fixture.js";
  installed.write(checks, fs.readFileSync(path.join(ROOT, "package/dist", checks), "utf8"));
  const table = fs.readFileSync(path.join(ROOT, "package/dist/conventions.fixture.js"), "utf8");
  installed.write("conventions.mjs", `${table}\ntestConventions();\n`);
  await installed.succeeds("node conventions.mjs");
});
