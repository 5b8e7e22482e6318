/** For each model of the lock service: the production classes pass, and the bug that the model targets is found. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode } from "@quorate/kernel";
import { Cell, type CellResult, commandCodec } from "@quorate/chubby-protocol";

import { cellBugs } from "../locks/bugs.ts";
import { LOCK_MODELS } from "./lock-rows.ts";

/** Limit on the states searched per model. It shrinks with `QUORATE_SEEDS`, so that a quick test run stays quick. */
const MAX_STATES = Number(process.env["QUORATE_SEEDS"] ?? 60) * 2_500;

/** For each model, the name of the planted bug that it must find. */
const BUGS: Readonly<Record<string, string>> = {
  caches: "caches-during-changes",
  removal: "deletes-locked-files",
  leases: "ignores-drift",
  failover: "keeps-cache-at-failover",
  takeover: "grants-alone",
};

for (const row of LOCK_MODELS) {
  const { model, summary, settings } = row;
  test(`chubby ${model}: ${summary}`, () => {
    const { coverage, violation, unreached } = row.run(settings, { maxStates: MAX_STATES });
    assert.equal(violation, undefined);
    if (coverage !== "stopped") assert.deepEqual(unreached, []);
  });
  if (model === "handles" || model === "requests") continue;
  test(`chubby ${model}: the planted bug is found`, () => {
    const planted = cellBugs.find(({ bug }) => bug.name === BUGS[model]);
    assert.ok(planted, `the exam has no bug for ${model}`);
    const { violation } = row.plant(() => planted.make(), { maxStates: 100_000 });
    assert.match(violation?.invariant ?? "nothing", /^locks-[SCL]1: /);
  });
}

/** Planted bug: ignores the retry number in `open` calls, so that it cannot recognise a delayed duplicate. */
class WithoutRetries extends Cell {
  override apply(command: Uint8Array): CellResult {
    const { epoch, op } = decode(commandCodec, command);
    if (op.type !== "open") return super.apply(command);
    return super.apply(encode(commandCodec, { epoch, op: { ...op, retries: 0 } }));
  }
}

test("chubby handles: without retries, a closed handle is opened again", () => {
  const row = LOCK_MODELS.find(({ model }) => model === "handles")!;
  const { violation } = row.plant(() => ({ Cell: WithoutRetries }), { maxStates: 100_000 });
  assert.match(violation?.invariant ?? "nothing", /^locks-H1: /);
});

test("chubby requests: without retries, a delayed request takes the lock for a client that has given up", () => {
  const row = LOCK_MODELS.find(({ model }) => model === "requests")!;
  const { violation } = row.plant(() => ({ Cell: WithoutRetries }), { maxStates: 100_000 });
  assert.match(violation?.invariant ?? "nothing", /^locks-L3: /);
});
