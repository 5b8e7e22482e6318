import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import { main } from "../main.ts";
import { painter, type Terminal } from "../terminal/terminal.ts";

/** Runs a command within this process. */
async function ask(...argv: string[]): Promise<{ status: number; out: string; err: string }> {
  let out = "";
  let err = "";
  const terminal: Terminal = {
    write: (text) => (out += typeof text === "string" ? text : Buffer.from(text).toString()),
    warn: (line) => (err += `${line}\n`),
    paint: painter(false),
    interactive: false,
  };
  const status = await main(argv, terminal);
  return { status, out, err };
}

function lines(text: string): readonly Record<string, unknown>[] {
  const all = text.trim().split("\n");
  return all.map((line) => JSON.parse(line) as Record<string, unknown>);
}

test("check --published --json prints one line per model, with the published number of states", async () => {
  const { status, out } = await ask("check", "--published", "--json");
  assert.equal(status, 0);
  const counted = lines(out);
  assert.deepEqual(
    counted.map(({ states }) => states),
    [288, 80, 8_832, 314, 296_448, 920, 265, 16_668],
  );
  for (const line of counted) {
    assert.deepEqual(Object.keys(line), ["model", "parameters", "states", "published", "seconds"]);
    assert.equal(line["states"], line["published"]);
  }
});

test("check searches a model with changed settings and prints the number of states", async () => {
  const settings = ["--set", "participants=1", "crashes=0"];
  const { status, out } = await ask("check", "two-phase", "--model", "crash", "--json", ...settings);
  assert.equal(status, 0);
  const [line] = lines(out);
  assert.deepEqual([line!["coverage"], line!["violation"]], ["exhaustive", null]);
  const { participants, crashes, presumption } = line!["parameters"] as Record<string, number>;
  assert.deepEqual([participants, crashes, presumption], [1, 0, 0]);
  const text = await ask("check", "two-phase", "--model", "crash", ...settings);
  assert.match(text.out, /^two-phase crash: holds; all participants commit or all abort/);
  assert.match(text.out, /states, depth \d+, exhaustive/);
  const ended = await ask("check", "raft", "--model", "elections", "--max-states", "50");
  assert.match(ended.out, /: holds so far; [^]*stopped/);
});

test("check --bug plants a bug and finds it", async () => {
  const { status, out } = await ask("check", "raft", "--bug", "commits-earlier-terms", "--json");
  assert.equal(status, 0);
  const [{ model, violation }] = lines(out) as [{ model: string; violation: { invariant: string } }];
  assert.equal(model, "figure-8");
  assert.match(violation.invariant, /^raft-I8/);
});

test("check --bug plants bugs in every log, and rejects bugs that no model can find", async () => {
  for (const [protocol, bug, invariant] of [
    ["paxos", "accepts-before-durable", "paxos-J10"],
    ["zab", "established-before-synchronised", "zab-B19"],
  ] as const) {
    const { status, out } = await ask("check", protocol, "--bug", bug);
    assert.equal(status, 0);
    assert.match(out, new RegExp(`${bug}: found by \\w+ after [0-9,]+ states\n {2}${invariant}: `));
  }
  const refused = async (...argv: string[]): Promise<string> => {
    const { status, out, err } = await ask("check", ...argv);
    assert.deepEqual([status, out], [2, ""]);
    return err;
  };
  assert.match(
    await refused("raft", "--bug", "unsynced"),
    /raft has no bug "unsynced", only .*campaigns-before-durable/,
  );
  assert.match(
    await refused("zab", "--bug", "ignores-missing-messages"),
    /ignores-missing-messages affects nothing else/,
  );
  assert.match(await refused("paxos", "--bug", "lease-too-long"), /check neither reads nor/);
  assert.match(await refused("synod", "--bug", "unsynced"), /in the models of raft, paxos, zab/);
  const few = await ask("check", "zab", "--bug", "pongs-before-durable", "--max-states", "500");
  assert.deepEqual([few.status, /not found in 4,0\d\d states/.test(few.out)], [1, true]);
});

test("check with an unknown model, setting or protocol fails with status 2", async () => {
  const wrong = async (...argv: string[]): Promise<string> => {
    const { status, out, err } = await ask("check", ...argv);
    assert.deepEqual([status, out], [2, ""]);
    return err;
  };
  assert.match(
    await wrong(),
    /name a protocol to check: raft, paxos, zab, two-phase, three-phase, paxos-commit, proof-of-stake, chubby, synod, or use --published/,
  );
  assert.match(await wrong("rafft"), /no models of "rafft" \(did you mean raft\?\)/);
  assert.match(await wrong("raft", "--model", "x"), /raft has no model "x", only elections/);
  assert.match(await wrong("raft", "--set", "x=1"), /--set x=1: raft elections has NAME=NUMBER/);
  assert.match(await wrong("raft", "--set", "nodes=many"), /--set nodes=many/);
  assert.match(await wrong("raft", "--published"), /--published counts the states of all/);
});

test("judge prints one verdict per file, and fails unless all histories are valid", async () => {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-judge-"));
  try {
    const file = async (name: string, ...operations: object[]): Promise<string> => {
      const at = path.join(directory, name);
      await writeFile(at, operations.map((one) => `${JSON.stringify(one)}\n`).join(""));
      return at;
    };
    const put = { client: "a", type: "put", key: "x", value: 1, call: 0, ret: 1 };
    const good = await file("good", put, { ...put, type: "get", call: 2, ret: 3 });
    const stale = await file("stale", put, { ...put, client: "b", type: "get", value: null, call: 2, ret: 3 });
    const txn = await file("txn", { type: "txn", value: [["r", "x", [7]]], call: 0, ret: 1 });
    const bad = await file("bad", { type: "put" });
    assert.deepEqual(await ask("judge", good), { status: 0, out: `${good}: linearizable\n`, err: "" });
    const { status, out } = await ask("judge", "--json", good, stale, txn, bad, await file("empty"), "no such file");
    assert.equal(status, 1);
    const verdicts = lines(out);
    assert.deepEqual(
      verdicts.map(({ verdict }) => verdict),
      ["linearizable", "illegal", "illegal", "unreadable", "unreadable", "unreadable"],
    );
    for (const blank of ["\n", "[]\n"]) {
      await writeFile(bad, blank);
      assert.match((await ask("judge", bad)).out, /the history has no operations/);
    }
    assert.deepEqual([verdicts[1]!["key"], verdicts[1]!["op"]], ["x", 1]);
    assert.match(
      (await ask("judge", stale)).out,
      /this result: client "b": get "x" returned null \(from 2 to 3\)\n.*\n +client "a": put "x" 1 \(from 0 to 1\)/,
    );
    assert.match((await ask("judge", txn)).out, /transaction 0: read x as \[7\]/);
    const forgotten = await file("forgotten", put, { ...put, type: "get", value: null, call: 2, ret: 3 });
    for (const promise of ["sequential", "sessions"]) {
      assert.match((await ask("judge", "--promise", promise, forgotten)).out, /get "x" returned null/);
    }
    const sequential = await ask("judge", "--promise", "sequential", stale);
    assert.deepEqual([sequential.status, sequential.out], [0, `${stale}: sequential\n`]);
    assert.equal((await ask("judge", "--promise", "sessions", stale)).status, 0);
    const unknown = await ask("judge", "--promise", "sequentail", stale);
    assert.deepEqual([unknown.status, unknown.out], [2, ""]);
    assert.match(unknown.err, /did you mean sequential\?/);
  } finally {
    await rm(directory, { recursive: true });
  }
});

test("the help of check and judge has examples", async () => {
  for (const command of ["check", "judge"]) {
    const { status, out } = await ask(command, "--help");
    assert.equal(status, 0);
    assert.match(out, new RegExp(`Examples:\\n {2}quorate ${command}`));
  }
});
