import assert from "node:assert/strict";
import { test } from "node:test";

import {
  judge,
  judgeIsolation,
  type MicroOperation,
  type Operation,
  Recorder,
  type Transaction,
  type Value,
} from "@quorate/lab/judge";

import { Harness, type Trouble } from "./harness.fixture.ts";
import type { Body } from "./messages.ts";

const TROUBLE: Trouble = { lossPermille: 50, delayMs: 10 };

async function withBench(
  workload: string,
  count: number,
  trouble: Trouble,
  play: (harness: Harness) => Promise<void>,
): Promise<void> {
  const harness = new Harness(workload, count, trouble);
  try {
    await harness.init();
    await play(harness);
  } finally {
    assert.deepEqual(
      await harness.close(),
      harness.nodes.map(() => 0),
    );
  }
}

/** Repeats a request until every node has the expected response. */
async function untilAll(
  harness: Harness,
  body: Body,
  holds: (answer: Body) => boolean,
): Promise<void> {
  for (const node of harness.nodes) {
    while (!holds(await harness.ask(node, body))) {
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}

test("echo works, and unknown or malformed requests get Maelstrom's errors", async () => {
  await withBench("echo", 1, TROUBLE, async (harness) => {
    assert.deepEqual((await harness.ask("n0", { type: "echo", echo: [1, "a"] }))["echo"], [1, "a"]);
    const again = await harness.ask("n0", { type: "init", node_id: "n0", node_ids: ["n0"] });
    assert.deepEqual([again.type, again["code"]], ["error", 12]);
  });
  await withBench("g-set", 1, TROUBLE, async (harness) => {
    assert.equal((await harness.ask("n0", { type: "frobnicate" }))["code"], 10);
  });
});

test("generated ids are unique", async () => {
  await withBench("unique-ids", 3, TROUBLE, async (harness) => {
    const asked = harness.nodes.flatMap((node) =>
      Array.from({ length: 20 }, () => harness.ask(node, { type: "generate" })),
    );
    assert.equal(new Set((await Promise.all(asked)).map(({ id }) => id)).size, 60);
  });
});

test("a broadcast reaches every node despite losses and delays", async () => {
  await withBench("broadcast", 4, TROUBLE, async (harness) => {
    await harness.ask("n0", { type: "topology", topology: {} });
    harness.partition(["n0", "n1"]);
    for (let i = 0; i < 40; i++) {
      const { type } = await harness.ask(harness.nodes[i % 4]!, { type: "broadcast", message: i });
      assert.equal(type, "broadcast_ok");
    }
    harness.heal();
    await untilAll(
      harness,
      { type: "read" },
      ({ messages }) => (messages as unknown[]).length === 40,
    );
  });
});

test("a grow-only set and a counter converge", async () => {
  await withBench("g-set", 3, TROUBLE, async (harness) => {
    for (let i = 0; i < 15; i++)
      await harness.ask(harness.nodes[i % 3]!, { type: "add", element: `e${i}` });
    await untilAll(harness, { type: "read" }, ({ value }) => (value as unknown[]).length === 15);
  });
  await withBench("pn-counter", 3, TROUBLE, async (harness) => {
    for (let i = 1; i <= 15; i++) {
      await harness.ask(harness.nodes[i % 3]!, { type: "add", delta: i % 2 === 0 ? -i : i });
    }
    await untilAll(harness, { type: "read" }, ({ value }) => value === 8);
  });
});

test("lin-kv on Raft is linearizable despite losses and a partition", async () => {
  await withBench("lin-kv", 3, TROUBLE, async (harness) => {
    const recorder = new Recorder();
    let clock = 0;
    const client = async (name: string, node: string, seed: number): Promise<void> => {
      for (let i = 0; i < 25; i++) {
        const key = `k${(i + seed) % 2}`;
        const value = `${name}.${i}`;
        const kind = (i + seed) % 3;
        const body: Body =
          kind === 0
            ? { type: "read", key }
            : kind === 1
              ? { type: "write", key, value }
              : { type: "cas", key, from: `${name}.${i - 1}`, to: value };
        const token = recorder.invoke(
          name,
          kind === 0
            ? { type: "get", key }
            : kind === 1
              ? { type: "put", key, value }
              : { type: "cas", key, from: `${name}.${i - 1}`, to: value },
          clock++,
        );
        const answer = await harness.ask(node, body, name);
        const { type, code } = answer;
        if (type === "read_ok")
          recorder.complete(token, clock++, { value: answer["value"] as Value });
        else if (type === "write_ok") recorder.complete(token, clock++);
        else if (type === "cas_ok") recorder.complete(token, clock++, { result: true });
        else if (code === 20 && kind === 0) recorder.complete(token, clock++, { value: null });
        else if (code === 20 || code === 22) recorder.complete(token, clock++, { result: false });
        else if (code === 11) recorder.fail(token, clock++);
        else recorder.info(token);
      }
    };
    const clients = ["n0", "n1", "n2", "n0"].map((node, i) => client(`c${i}`, node, i));
    harness.partition(["n0"]);
    await new Promise((resolve) => setTimeout(resolve, 700));
    harness.heal();
    await Promise.all(clients);
    const history: readonly Operation[] = recorder.history();
    assert.ok(history.filter(({ status }) => status === "ok").length > 50);
    assert.equal(judge(history).verdict, "linearizable", recorder.text());
  });
});

test("txn-list-append on Raft is strictly serializable", async () => {
  await withBench("txn-list-append", 3, TROUBLE, async (harness) => {
    const history: Transaction[] = [];
    let clock = 0;
    const client = async (node: string, seed: number): Promise<void> => {
      for (let i = 0; i < 15; i++) {
        const txn: MicroOperation[] = [
          ["r", (i + seed) % 3, null],
          ["append", (i + 1) % 3, 100 * seed + i],
          ["r", (i + 1) % 3, null],
        ];
        const call = clock++;
        const answer = await harness.insist(node, { type: "txn", txn });
        assert.equal(answer.type, "txn_ok");
        history.push({ type: "txn", value: answer["txn"] as MicroOperation[], call, ret: clock++ });
      }
    };
    await Promise.all(harness.nodes.map((node, i) => client(node, i)));
    assert.deepEqual(judgeIsolation(history).anomalies, []);
  });
});
