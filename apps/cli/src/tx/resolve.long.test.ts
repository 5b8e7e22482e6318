/** `quorate tx resolve` for committed transactions that recovery cannot finish. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { HttpPort } from "@quorate/http";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { addressIn, ask, Running } from "../harness.fixture.ts";

const NOTHING = { status: 0, stdout: "no transaction is in doubt\n", stderr: "" };

/** Starts a node with the participant `billing`, which has neither prepared nor committed any transaction. */
async function start(t: TestContext) {
  const flags = ["--data-dir", temporaryDirectory(t), "--port-base", "0"];
  const node = new Running(t, ["serve", "--name", "n1", "--services", "transactions", ...flags]);
  const endpoint = addressIn(await node.line((line) => line.startsWith("n1 serves")), "http");
  const tx = (...args: readonly string[]) => ask("tx", ...args, "--endpoints", endpoint);
  const ledger = async (): Promise<string> => {
    const response = await fetch(`http://${endpoint}/transactions`);
    // The cast is safe because the client's tests verify this format.
    return ((await response.json()) as { readonly ledger: string }).ledger;
  };
  await until(async () => (await ledger()) !== "");

  const billing = new HttpPort({ handler: (_, response) => void response.end('{"identity":"billing","txs":[]}') });
  t.after(() => billing.close());
  const { port } = await billing.listen({ host: "127.0.0.1", port: 0 });
  assert.equal((await tx("add", "billing", `http://127.0.0.1:${port}`)).status, 0);

  const id = `q.${await ledger()}.${(Date.now() + 600_000).toString(36)}.1`;
  const commit = async (): Promise<void> => {
    const body = JSON.stringify({ tx: id, participants: ["billing"] });
    const request = { method: "POST", headers: { "Content-Type": "application/json" }, body };
    const response = await fetch(`http://${endpoint}/transactions/commit`, request);
    assert.deepEqual(await response.json(), { outcome: "committed" });
  };
  return { tx, id, billing, commit };
}

test("--abandon gives up a pending branch, so that its lost participant can be removed", async (t) => {
  const { tx, id, billing, commit } = await start(t);
  await billing.close();
  await commit();
  assert.match((await tx("show", id)).stdout, /committed .* billing pending\n/);
  assert.match((await tx("remove", "billing", "--force")).stderr, /billing has yet to finish/);
  assert.match((await tx("resolve", id, "--acknowledge")).stderr, /still pending at billing/);

  const { status, stdout } = await tx("resolve", id, "--abandon", "billing");
  assert.match(stdout, /committed .* billing abandoned\n/);
  assert.equal(status, 0);
  assert.match((await tx("remove", "billing")).stderr, /billing may still hold locks.*--force/);
  const removed = await tx("remove", "billing", "--force");
  assert.match(removed.stderr, /prepared branches at billing keep their locks/);
  assert.equal(removed.status, 0);
  assert.deepEqual(await tx("list"), NOTHING);
});

test("--acknowledge removes a heuristic outcome from the list, and keeps the decision", async (t) => {
  const { tx, id, commit } = await start(t);
  await commit();
  await until(async () => (await tx("list")).stdout.includes("billing contrary"));
  const listed = await tx("list");
  assert.match(listed.stdout, /run quorate tx resolve with --acknowledge/);
  assert.equal(listed.status, 1);

  const { status, stdout } = await tx("resolve", id, "--acknowledge");
  assert.match(stdout, new RegExp(`${id} +committed`));
  assert.equal(status, 0);
  assert.deepEqual(await tx("list"), NOTHING);
  assert.match((await tx("resolve", id, "--acknowledge")).stderr, /needs no attention/);
});
