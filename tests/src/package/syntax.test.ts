import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { Script } from "node:vm";

// The build passes new syntax such as `await using` on unchanged, and most of its files are loaded only on demand. The
// quick tests run on the oldest Node that we support, so this test finds such syntax before a user does.
test("this version of Node can parse every file of the build", () => {
  const build = new URL("../../../package/build/", import.meta.url);
  const files = fs.readdirSync(build).filter((name) => name.endsWith(".js"));
  assert.ok(files.length > 100);
  for (const filename of files) {
    const code = fs.readFileSync(new URL(filename, build), "utf8");
    assert.doesNotThrow(() => new Script(code, { filename }), filename);
  }
});
