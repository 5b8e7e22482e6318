/** A client loses its connections to the cluster during a commit, and another client requests the outcome. */

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { describe, test, type TestContext } from "node:test";

import { formatAddress, parseAddress } from "@quorate/net";
import { until } from "@quorate/testkit/wait";

import { startAccounts, transfer } from "./accounts.fixture.ts";
import { OutcomeUnknown, Transactions } from "./client/index.ts";

/**
 * Creates a client behind a TCP proxy. The proxy drops the first commit request or its response, and everything after
 * it.
 */
async function losing(t: TestContext, endpoint: string, lost: "request" | "response") {
  const sockets: net.Socket[] = [];
  let hasFailed = false;
  const proxy = net.createServer((client) => {
    const upstream = net.connect(parseAddress(endpoint)!);
    for (const socket of [client, upstream]) sockets.push(socket.on("error", () => {}));
    let isCommitting = false;
    client.on("data", (bytes: Buffer) => {
      if (!hasFailed && bytes.includes("/transactions/commit")) isCommitting = hasFailed = true;
      if (!hasFailed || (isCommitting && lost === "response")) upstream.write(bytes);
    });
    upstream.on("data", (bytes: Buffer) => {
      if (!hasFailed) client.write(bytes);
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  // The cast is safe, because the server listens on TCP.
  const { port } = proxy.address() as net.AddressInfo;
  const client = new Transactions({ endpoints: [formatAddress({ host: "127.0.0.1", port })], retry: true });
  t.after(async () => {
    await client.close();
    for (const socket of sockets) socket.destroy();
    proxy.close();
  });
  return client;
}

// The two tests run concurrently because they mostly wait for the time limit.
describe("the outcome is unknown", { concurrency: true }, () => {
  for (const [lost, outcome, balances] of [
    ["request", "aborted", [100, 100]],
    ["response", "committed", [90, 110]],
  ] as const) {
    test(`after a lost ${lost}, and is reported as ${outcome} later`, async (t) => {
      const { manager, alice, bob, transactions } = await startAccounts(t);
      const error: unknown = await transfer(await losing(t, manager.endpoint, lost)).catch((each: unknown) => each);
      assert.ok(error instanceof OutcomeUnknown);
      assert.equal(await transactions.outcome(error.tx), outcome);
      await until("recovery has ended both", () => alice.prepared.size + bob.prepared.size === 0);
      assert.deepEqual([alice.balance, bob.balance], balances);
    });
  }
});
