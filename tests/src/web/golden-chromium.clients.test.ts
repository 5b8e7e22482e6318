/**
 * A seed produces the same run on every JavaScript engine: Chromium runs the golden seeds of Raft
 * from the same files as Node.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { evaluate } from "./browser.ts";

const BROWSER = "chromium-headless-shell";

/** The recorded Raft runs. Each line has a run's settings and the digest that the run must produce. */
const GOLDEN = fs.readFileSync(
  new URL("src/raft/golden.txt", import.meta.resolve("@quorate/subjects/package.json")),
  "utf8",
);

function replaying(golden: string): string {
  return `
import { decodeRun, encodeRun, play, RunDigest } from "@quorate/lab";
import { raft } from "@quorate/subjects";

export function answer() {
  const lines = ${JSON.stringify(golden.trimEnd().split("\n"))};
  return lines.map((line) => {
    const run = decodeRun(line.slice(line.indexOf(" ") + 1), raft);
    const spectator = new RunDigest();
    play(raft, run, { spectator });
    return spectator.text + " " + encodeRun(run, raft) + "\\n";
  }).join("");
}
`;
}

test("the golden runs of Raft have the same digests in Chromium as in Node", async () => {
  assert.ok(GOLDEN.trimEnd().split("\n").length >= 4);
  assert.equal(await evaluate(BROWSER, replaying(GOLDEN), ["@quorate/subjects"]), GOLDEN);
});

test("a script that fails in the browser fails the test", async () => {
  const script = `export function answer() { throw new Error("expected"); }`;
  await assert.rejects(evaluate(BROWSER, script, []), /Error: expected/);
});
