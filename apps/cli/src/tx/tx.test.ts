import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { HttpPort } from "@quorate/http";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";
import { fromPg, Transactions } from "@quorate/transactions/client";

import { addressIn, ask, Running } from "../harness.fixture.ts";

/** A participant that holds one prepared transaction. Resolves to its address. */
async function serveParticipant(t: TestContext, prepared: () => readonly string[]): Promise<string> {
  const port = new HttpPort({
    handler: (_, response) => void response.end(JSON.stringify({ identity: "billing", txs: prepared() })),
  });
  t.after(() => port.close());
  return `http://127.0.0.1:${(await port.listen({ host: "127.0.0.1", port: 0 })).port}`;
}

test("participants are registered, transactions in doubt listed and resolved", async (t) => {
  const flags = ["--data-dir", temporaryDirectory(t), "--port-base", "0"];
  const node = new Running(t, ["serve", "--name", "n1", "--services", "transactions", ...flags]);
  const endpoint = addressIn(await node.line((line) => line.startsWith("n1 serves")), "http");
  const tx = (...args: readonly string[]) => ask("tx", ...args, "--endpoints", endpoint);
  const cluster = async (): Promise<{ readonly ledger: string }> => {
    return (await (await fetch(`http://${endpoint}/transactions`)).json()) as { ledger: string };
  };
  await until(async () => (await cluster()).ledger !== "");
  assert.deepEqual(await tx(), { status: 0, stdout: "no transaction is in doubt\n", stderr: "" });

  const deadline = (Date.now() + 600_000).toString(36);
  const id = `q.${(await cluster()).ledger}.${deadline}.left`;
  let prepared: readonly string[] = [id];
  const url = await serveParticipant(t, () => prepared);
  assert.match((await tx("add", "Billing", url)).stderr, /Billing is not a valid name for a participant/);
  assert.match((await tx("add", "billing", "ftp://x")).stderr, /must begin with postgres:/);
  for (const open of [
    "postgres://app:secret@db/shop",
    "postgres://app@db/shop?password=secret",
    "mysql://app@db/shop?password1=secret",
    'mysql://app@db/shop?ssl={"passphrase":"secret"}',
  ]) {
    assert.match((await tx("add", "shop", open)).stderr, /must not have a password/);
  }
  assert.match((await tx("show", "q.0ther.1.x")).stderr, /not a transaction of this cluster/);
  // The node's own HTTP port is not a participant, so adding it fails.
  assert.match((await tx("add", "billing", `http://${endpoint}`)).stderr, /in-doubt failed/);
  assert.equal((await tx("add", "billing", url)).stdout, "billing takes part now\n");
  assert.match((await tx("participants")).stdout, new RegExp(`billing +http +${url}`));

  const listed = await tx("list");
  assert.equal(listed.status, 1);
  assert.match(listed.stdout, new RegExp(`${id} +undecided .* billing prepared`));
  assert.match((await tx("resolve", id)).stdout, new RegExp(`${id} +aborted`));
  assert.match((await tx("show", id)).stdout, new RegExp(`${id} +aborted`));
  assert.match((await tx("resolve", id, "--abandon", "billing")).stderr, /not pending at billing/);
  assert.match((await tx("resolve", "q.other.1.x")).stderr, /not a transaction of this cluster/);
  assert.match((await tx("remove", "billing")).stderr, /still holds locks/);
  prepared = [];
  assert.equal((await tx("remove", "billing")).status, 0);
  assert.match((await tx("remove", "billing")).stderr, /there is no participant billing/);

  // A client registers its own participants. If it cannot, its error shows the command to run, without the password.
  const orm = fromPg(Object.assign({ connect: () => assert.fail("the pool is not used") }, { totalCount: 0 }));
  const participants = { billing: url, shop: { url: "postgres://app:secret@127.0.0.1:1/shop", orm } };
  const transactions = new Transactions({ endpoints: [endpoint], participants });
  t.after(() => transactions.close());
  await transactions.run((each) => each.http("billing").add(1), { using: [] });
  assert.match((await tx("participants")).stdout, new RegExp(`billing +http +${url}`));
  await assert.rejects(
    transactions.run(async () => {}),
    /nothing was committed: shop: .* run quorate tx add shop postgres:\/\/app@127.0.0.1:1\/shop --password-file/,
  );
});

test("without a cluster, the participants are given by name", async () => {
  const shop = "--participant=shop=postgres://app:secret@127.0.0.1:1/shop";
  assert.match((await ask("tx", "list", shop)).stdout, /cannot ask shop: .*ECONNREFUSED/);
  assert.match((await ask("tx", "list", "--participant=postgres://db/shop")).stderr, /as NAME=URL/);
  assert.match((await ask("tx", "list", shop, "--endpoints=db:1")).stderr, /cannot be used together/);
  assert.match((await ask("tx", "show", "q.k3v9x.1.x", shop)).stderr, /pass --endpoints instead/);
});

test("the schema is printed with its grants, without a connection", async () => {
  const print = async (url: string) => (await ask("schema", "transactions", url, "--grant", "app")).stdout;
  assert.match(await print("postgres://db1/shop"), /CREATE SCHEMA .*^GRANT .* TO "app";$/ms);
  assert.match(await print("mysql://db2/shop"), /^GRANT .* ON `quorate_shop`.branches TO `app`@`%`;$/m);
  assert.match((await ask("schema", "transactions", "http://billing")).stderr, /only a postgres: or mysql:/);
});
