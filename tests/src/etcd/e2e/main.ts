/**
 * Runs etcd's own end-to-end tests with `quorate etcd` as the binary. It succeeds only if exactly the tests listed in
 * `tests/differences.yaml` fail. The tests use fixed ports on localhost: 2379, 2380, and ranges starting at 10000 and
 * 20000.
 *
 *     npm run test:etcd [-- PATTERN]
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { COMMAND } from "@quorate/testkit/node-process";

import { DIFFERENCES } from "../../differential/differences.ts";
import { type Outcome, runTest, suiteFile, testNames } from "./suite.ts";

const listed = new Map(
  DIFFERENCES["etcd"]!.flatMap(({ e2e }) => e2e?.tests.map((name) => [name, e2e.output] as const) ?? []),
);
const all = await testNames();
const unknown = [...listed.keys()].filter((name) => !all.includes(name));
if (unknown.length > 0) throw new Error(`these listed tests do not exist: ${unknown.join(", ")}`);
const pattern = new RegExp(process.argv[2] ?? "");
const names = all.filter((name) => pattern.test(name));
if (names.length === 0) throw new Error(`no test matches ${pattern}`);

const counts = new Map<string, number>();
let logs: string | undefined;
for (const name of names) {
  const outcome = await runTest(name, [process.execPath, COMMAND, "etcd"]);
  const fault = await faultOf(name, outcome);
  const text = fault ?? (listed.has(name) ? "failed as listed" : outcome.result);
  console.log(`${fault === undefined ? "ok    " : "NOT OK"} ${name}: ${text}`);
  counts.set(text, (counts.get(text) ?? 0) + 1);
  if (fault === undefined) continue;
  process.exitCode = 1;
  logs ??= fs.mkdtempSync(path.join(os.tmpdir(), "quorate-failed-"));
  fs.writeFileSync(path.join(logs, `${name}.log`), outcome.output);
}
console.log(Array.from(counts, ([text, count]) => `${count} ${text}`).join("; "));
if (logs !== undefined) console.log(`the output of the tests that are not ok is in ${logs}`);

/** Describes how a test's outcome contradicts the list of known failures, or returns undefined if it is as expected. */
async function faultOf(name: string, { result, output }: Outcome): Promise<string | undefined> {
  const expected = listed.get(name);
  if (result !== "failed") return expected === undefined ? undefined : `${result}, but is listed`;
  if (expected !== undefined) return new RegExp(expected).test(output) ? undefined : "failed, but not as listed";
  // Run the test against the real etcd too, because a port in use or a busy machine would make that fail as well.
  const original = await runTest(name, [suiteFile("bin/etcd")]);
  return `failed, and is not listed (etcd ${original.result})`;
}
