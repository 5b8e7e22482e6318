/** Sequential consistency and session guarantees. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import type { Operation } from "./history.ts";
import { judge, judgeSequential, judgeSessions, Recorder } from "./index.ts";
import { legalHistory } from "./sample.fixture.ts";

/** Builds a history in which the operations run one after another, without overlap. */
function inTurn(...drafts: readonly object[]): Operation[] {
  return drafts.map((draft, i) => Object.assign({ call: 2 * i, ret: 2 * i + 1 }, draft) as Operation);
}

const put = (client: string, key: string, value: string) => ({ client, type: "put", key, value });
const get = (client: string, key: string, value: string | null) => ({ client, type: "get", key, value });

test("a stale read is sequentially consistent but not linearizable", () => {
  const history = inTurn(put("a", "x", "1"), get("b", "x", null), get("b", "x", "1"));
  assert.equal(judge(history).verdict, "illegal");
  assert.deepEqual(judgeSequential(history), { verdict: "sequential", order: [1, 0, 2] });
});

test("two keys that are seen in opposite orders are not sequentially consistent, although each key is", () => {
  const history = inTurn(
    put("a", "x", "1"),
    put("b", "y", "1"),
    get("c", "x", "1"),
    get("c", "y", null),
    get("d", "y", "1"),
    get("d", "x", null),
  );
  const verdict = judgeSequential(history);
  assert.equal(verdict.verdict, "illegal");
  for (const key of ["x", "y"]) {
    const one = history.filter((operation) => operation.key === key);
    assert.equal(judgeSequential(one).verdict, "sequential");
  }
});

test("a read without a response does not end the session of its client", () => {
  const recorder = new Recorder();
  let time = 0;
  const read = (value: string | undefined): void => {
    const token = recorder.invoke("c", { type: "get", key: "x" }, time++);
    if (value === undefined) recorder.info(token);
    else recorder.complete(token, time++, { value });
  };
  for (const value of ["1", "2"]) {
    recorder.complete(recorder.invoke("w", { type: "put", key: "x", value }, time++), time++);
  }
  read("2");
  read(undefined);
  read("1");
  const history = recorder.history();
  assert.equal(judgeSequential(history).verdict, "illegal");
  assert.equal(judgeSessions(history).verdict, "illegal");
});

test("linearizable histories are sequentially consistent", () => {
  const random = new Random(5);
  const mix = { operations: 14, clients: 3, keys: 2, unknown: 15, values: 3, weights: [4, 3, 1, 1, 2] } as const;
  for (let round = 0; round < 60; round++) {
    const history = legalHistory(random, mix);
    assert.equal(judgeSequential(history).verdict, "sequential", JSON.stringify(history));
  }
});

test("a search that exceeds its budget reports that", () => {
  const history = inTurn(put("a", "x", "1"), put("b", "x", "2"), get("c", "x", "3"));
  assert.equal(judgeSequential(history, { budget: 1 }).verdict, "unknown");
});

test("each violated session guarantee is reported by name", () => {
  const broken = (...drafts: readonly object[]): unknown => {
    const verdict = judgeSessions(inTurn(...drafts));
    return verdict.verdict === "illegal" ? verdict.findings[0]!.guarantees : verdict.verdict;
  };
  assert.deepEqual(broken(put("a", "x", "1"), put("a", "x", "2"), get("b", "x", "2"), get("b", "x", "1")), [
    "monotonic-reads",
    "monotonic-writes",
  ]);
  assert.deepEqual(broken(put("a", "x", "1"), get("b", "x", "1"), get("b", "x", null)), ["monotonic-reads"]);
  assert.deepEqual(broken(put("a", "x", "1"), get("a", "x", null)), ["read-your-writes"]);
  const follow = [put("a", "x", "1"), get("b", "x", "1"), put("b", "x", "2")];
  const found = judgeSessions(inTurn(...follow, get("c", "x", "2"), get("c", "x", "1")));
  assert.equal(found.verdict, "illegal");
  assert.deepEqual(broken(...follow, get("c", "x", "1"), get("c", "x", "2")), "guaranteed");
});

test("session guarantees can only be checked if all written values differ", () => {
  const history = inTurn(put("a", "x", "1"), put("b", "x", "1"));
  assert.deepEqual(judgeSessions(history), { verdict: "unknown", key: "x" });
});
