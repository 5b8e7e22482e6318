import assert from "node:assert/strict";
import { test } from "node:test";

import { Connections } from "./connections.ts";
import { Failover, NodeFailure, type RunOptions } from "./failover.ts";
import { notConnected } from "./node/no-answer.ts";

/** Makes one call to a list of fake nodes. Each node's name is the way in which it fails. */
function call(effect: RunOptions["effect"], ...nodes: readonly (NodeFailure["type"] | "serving")[]): Promise<string> {
  const attempt = async (endpoint: string): Promise<string> => {
    const type = nodes.find((node) => node === endpoint)!;
    if (type === "serving") return type;
    throw new NodeFailure(type, type, { isFinal: true });
  };
  return new Failover(nodes, { advice: "start one" }).run(attempt, { effect });
}

test("a write is retried only if it is idempotent or was certainly not executed", async () => {
  assert.equal(await call("once", "absent", "rejected", "serving"), "serving");
  assert.equal(await call("idempotent", "unknown", "serving"), "serving");
  await assert.rejects(call("once", "unknown", "serving"), { outcome: "unknown" });
});

test("the outcome of a write stays unknown after later rejections", async () => {
  await assert.rejects(call("idempotent", "unknown", "rejected"), { outcome: "unknown" });
  await assert.rejects(call("none", "unknown", "rejected"), { outcome: "never" });
});

test("the error gives a running node's reason, or the client's advice if no node answers", async () => {
  await assert.rejects(call("none", "rejected", "absent"), { message: "rejected" });
  const message = "no node answers at absent: start one (absent)";
  await assert.rejects(call("none", "absent"), { code: "unavailable", outcome: "never", message });
});

test("concurrent calls fail over only once, and share the new connection", async () => {
  const opened: string[] = [];
  const connections = new Connections(new Failover(["a", "b", "c"]), async (endpoint) => {
    opened.push(endpoint);
    return { endpoint, connection: { isOpen: true, close: () => {} } };
  });
  const attempt = async ({ endpoint }: { readonly endpoint: string }): Promise<void> => {
    if (endpoint === "a") throw new NodeFailure("rejected", "no leader");
  };
  await Promise.all([1, 2].map(() => connections.run(attempt, { effect: "once" })));
  assert.deepEqual(opened, ["a", "b"]);
});

test("the client gives up at once if all endpoints use another protocol, but retries if one may be a Quorate node", async () => {
  const foreign = Object.assign(new Error("is this the right port?"), { code: "EPROTONOSUPPORT" });
  const endpoints = ["a:1", "b:1"];
  const asked: string[] = [];
  const wrong = (endpoint: string): Promise<never> => {
    asked.push(endpoint);
    return Promise.reject(notConnected(endpoint, foreign, { timeoutMs: 1 }));
  };
  const message = "no node answers at a:1, b:1 (is this the right port?)";
  const failover = new Failover(endpoints);
  await assert.rejects(failover.run(wrong, { effect: "none" }), { code: "unavailable", message });
  assert.deepEqual(asked, endpoints);

  let attempts = 0;
  const mixed = async (endpoint: string): Promise<string> => {
    if (endpoint === "a:1") return wrong(endpoint);
    if (++attempts < 3) throw new NodeFailure("absent", "it starts");
    return endpoint;
  };
  assert.equal(await failover.run(mixed, { effect: "none" }), "b:1");
});
