import assert from "node:assert/strict";
import { test } from "node:test";

import { check, Simulation } from "../entries/lab.ts";
import { execute, JsonStateMachine, Raft, raftDefaults, Replica, REPLICA_DEFAULTS } from "../entries/consensus.ts";

type State = { items: unknown[] };

const EFFECTS: Record<string, (state: State) => unknown> = {
  throws: () => assert.fail("refused"),
  stores: (state) => state.items.push(new Set()),
  returns: () => new Map(),
  awaits: () => Promise.reject(new Error("late")),
};

function machine(): JsonStateMachine<State, string, unknown> {
  return new JsonStateMachine<State, string, unknown>({ items: [] }, (state, command) => {
    const length = state.items.push(command);
    return EFFECTS[command]?.(state) ?? length;
  });
}

test("a command that throws, or stores or returns what JSON does not preserve, changes nothing", () => {
  const each = machine();
  for (const command of Object.keys(EFFECTS)) {
    assert.ok("error" in each.apply(Buffer.from(JSON.stringify(command))), command);
  }
  each.state.items.push("in a copy");
  assert.deepEqual([each.state, each.digest()], [{ items: [] }, 0]);
  assert.throws(() => execute({ at: new Date() }), /command.at is a Date/);
});

test("a replica that has missed the log gets the same state from a snapshot of several pieces", () => {
  const nodes = ["a", "b", "c"];
  const config = { ...REPLICA_DEFAULTS, checkpointBytes: 1000, keepBytes: 1 };
  const restored: string[] = [];
  const cluster = new Simulation({
    seed: 1,
    nodes,
    create: () => new Replica(new Raft(raftDefaults({ voters: nodes })), machine(), config),
    onOutput: (node, { type }) => type === "restored" && restored.push(node),
  });
  cluster.crash("c");
  const items = ["€".repeat(400_000), "x", "y"];
  for (const item of items) {
    cluster.request("a", execute(item));
    cluster.runFor(3000);
  }
  cluster.start("c");
  cluster.runFor(3000);
  const [a, , c] = cluster.processes.map((replica) => replica.machine);
  assert.deepEqual([restored, c!.state, c!.digest()], [["c"], { items }, a!.digest()]);
});

test("the model checker can copy it", () => {
  const { violation, unreached } = check({
    nodes: ["a"],
    create: () => new Replica(new Raft(raftDefaults({ voters: ["a"] })), machine()),
    network: "merging",
    disk: "instant",
    asks: [{ node: "a", request: execute("x") }],
    budgets: { timeouts: 1 },
    always: ({ nodes: [a] }) => (a!.process!.machine.state.items.length > 1 ? "twice" : undefined),
    sometimes: { applied: ({ nodes: [a] }) => a!.process!.machine.state.items.length === 1 },
  });
  assert.deepEqual([violation, unreached], [undefined, []]);
});

test("an async apply is refused, because the model checker would see none of its changes", () => {
  assert.throws(() => new JsonStateMachine({}, async () => {}), /apply is async/);
});
