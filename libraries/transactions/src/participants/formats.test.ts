/**
 * Stored samples of what other versions of Quorate, and applications' HTTP services, read. If one of these tests fails,
 * a deployment would too: keep the old form, and give the new one a new version.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { branchId, nameAt, parseTxId, txIdOf, txOfBranch } from "@quorate/commit/ledger";

import { HttpParticipant } from "./http.ts";
import { LABEL, labelOf } from "./labels.ts";
import { xid } from "./mariadb-branch.ts";
import { claimKey } from "./postgres-locks.ts";

const TX = "q.5mr8s935w.myhswniu.nnussduiv.orders";
const LATER = "q2.5mr8s935w.myhswniu.nnussduiv.orders";

test("names of version 1 are written and read as before, and a later form is not taken for one", () => {
  const parts = { ledger: "5mr8s935w", deadlineMs: Number.parseInt("myhswniu", 36) };
  const id = txIdOf(parts, "nnussduiv");
  assert.equal(nameAt("stock", id, "orders"), TX);
  assert.deepEqual(parseTxId(TX), { ...parts, decider: "orders" });
  assert.deepEqual(
    [branchId(TX, "stock"), xid(TX, "stock"), claimKey(id)],
    [`${TX}.stock`, `'${TX}','stock'`, "1903521650, hashtext('q.5mr8s935w.myhswniu.nnussduiv')"],
  );
  assert.deepEqual([txOfBranch(`${TX}.stock`, "stock"), txOfBranch(`${LATER}.stock`, "stock")], [TX, undefined]);
});

test("labels of version 1 are written and read as before, and a later form is not taken for one", () => {
  assert.equal(labelOf("0myhswniu1a2b", 3), "/* quorate 0myhswniu1a2b 3 */ ");
  assert.equal(LABEL.exec("/* quorate 0myhswniu1a2b 3 */ SELECT 1")?.[1], "0myhswniu1a2b");
  assert.doesNotMatch("/* quorate2 0myhswniu1a2b 3 */ SELECT 1", LABEL);
});

test("the HTTP requests of version 1 are sent as before, and their answers are understood", async (t) => {
  const requests: string[] = [];
  t.mock.method(globalThis, "fetch", async (url: string, { method, headers, body }: RequestInit) => {
    assert.deepEqual(headers, { "Content-Type": "application/json", Authorization: "Bearer secret" });
    requests.push(`${method} ${url} ${body as string}`);
    return new Response(`{"identity":"billing-1","txs":["${TX}","${LATER}"]}`);
  });
  const billing = new HttpParticipant({
    name: "billing",
    url: "http://billing/tx",
    password: "secret",
    connections: 1,
  });
  assert.equal(await billing.check(), "billing-1");
  const branch = await billing.begin(TX);
  branch.add({ invoice: 7 });
  await branch.prepare();
  assert.deepEqual(await billing.inDoubt(), [TX]);
  await branch.settle("committed");
  await billing.settle(TX, "aborted");
  assert.deepEqual(await billing.committed([TX]), new Set([TX]));
  assert.deepEqual(requests, [
    "POST http://billing/tx/v1/in-doubt {}",
    "POST http://billing/tx/v1/identity {}",
    `POST http://billing/tx/v1/prepare {"tx":"${TX}","work":[{"invoice":7}]}`,
    "POST http://billing/tx/v1/in-doubt {}",
    `POST http://billing/tx/v1/settle {"tx":"${TX}","outcome":"committed"}`,
    `POST http://billing/tx/v1/settle {"tx":"${TX}","outcome":"aborted"}`,
    `POST http://billing/tx/v1/committed {"txs":["${TX}"]}`,
  ]);
});
