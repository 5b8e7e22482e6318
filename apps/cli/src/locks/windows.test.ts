import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { NEEDS_WINDOWS } from "@quorate/testkit/platform";
import { until } from "@quorate/testkit/wait";

import { Job } from "./job.ts";
import { quoteForBatch } from "./windows.ts";

function newJob(): Job {
  const inherited = { descriptors: [], ignoresHangup: false };
  return new Job({ env: {}, inherited, killMs: 0, leaveBackground: false, report: assert.fail });
}

/** Writes a batch file that runs `code` in Node, as npm's commands do. Returns its path without the extension. */
function batchFile(t: TestContext, code: string): string {
  const directory = path.join(temporaryDirectory(t), "with space");
  fs.mkdirSync(directory);
  const tool = path.join(directory, "tool");
  fs.writeFileSync(tool, "#!/bin/sh\n");
  fs.writeFileSync(`${tool}.cjs`, code);
  fs.writeFileSync(`${tool}.cmd`, `@"${process.execPath}" "${tool}.cjs" %*\r\n`);
  return tool;
}

test("an argument of a batch file cannot become a command or a variable", () => {
  const quoted = ["--version", "", 'a" & b', "%PATH%", "a b\\"].map((each) => quoteForBatch(each));
  assert.deepEqual(quoted, ["--version", '""', '"a"" & b"', '"%%cd:~,%PATH%%cd:~,%"', '"a b\\\\"']);
  assert.throws(() => quoteForBatch("a\nb"), /line breaks/);
});

test("a job runs a batch file with its arguments, and has its status", NEEDS_WINDOWS, async (t) => {
  const save = `require("fs").writeFileSync(__filename + ".json", JSON.stringify(process.argv.slice(2)));`;
  const tool = batchFile(t, `${save} process.exitCode = 3;`);
  const args = ["--flag", "two words", "a&b", "x|y", "c:\\end of\\"];
  assert.equal(await newJob().run([tool, ...args]), 3);
  assert.deepEqual(JSON.parse(fs.readFileSync(`${tool}.cjs.json`, "utf8")), args);
});

test("a job that has lost its lock is killed", NEEDS_WINDOWS, async (t) => {
  const file = path.join(temporaryDirectory(t), "started");
  const code = `fs.writeFileSync(process.argv[1], ""); setInterval(() => {}, 1000)`;
  const job = newJob();
  const status = job.run([process.execPath, "-e", code, file]);
  await until(() => fs.existsSync(file));
  job.end();
  assert.notEqual(await status, 0);
});
