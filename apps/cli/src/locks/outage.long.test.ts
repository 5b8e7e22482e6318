import assert from "node:assert/strict";
import { test } from "node:test";

import { pause } from "@quorate/calls";

import { ask, Running } from "../harness.fixture.ts";
import { startNode } from "./locks.fixture.ts";

/** The outage must outlast every client timeout, as well as the lease and grace period of a Chubby session. */
const OUTAGE_MS = 70_000;
const COMMAND = `trap "echo stops; exit" TERM; echo leads; while :; do sleep 1; done`;

test("leaders stop during a long outage, and candidates and watches outlast it", async (t) => {
  const { node, urls } = await startNode(t);
  const file = ["/x", "--endpoints", urls.chubby];
  await ask("file", "set", ...file, "before");
  const watch = new Running(t, ["file", "watch", ...file]);
  await watch.line((line) => line === "before");
  const elections: (readonly Running[])[] = [];
  const count = (pair: readonly Running[], text: string): number =>
    pair.flatMap(({ lines }) => lines).filter((line) => line === text).length;
  for (const url of Object.values(urls)) {
    const pair = [1, 2].map(() => new Running(t, ["elect", "job", "--endpoints", url, "--", "sh", "-c", COMMAND]));
    const hasWaiter = async () => (await ask("lock", "info", "job", "--endpoints", url)).stdout.endsWith(" 1\n");
    while (!(await hasWaiter()) || count(pair, "leads") === 0) await pause(50);
    elections.push(pair);
  }
  node.child.kill("SIGSTOP");
  await pause(OUTAGE_MS);
  node.child.kill("SIGCONT");
  assert.deepEqual(
    elections.map((pair) => count(pair, "stops")),
    [1, 1, 1],
  );
  do {
    await pause(50);
    for (const { child, stderr } of elections.flat()) assert.equal(child.exitCode, null, stderr);
  } while (elections.some((pair) => count(pair, "leads") < 2));
  for (const pair of elections) assert.equal(count(pair, "leads") - count(pair, "stops"), 1);
  await ask("file", "set", ...file, "after");
  await watch.line((line) => line === "after");
});
