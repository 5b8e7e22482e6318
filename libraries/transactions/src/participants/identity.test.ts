import assert from "node:assert/strict";
import { test } from "node:test";

import { Account } from "../services.fixture.ts";
import { HttpParticipant } from "./http.ts";

test("a service whose address leads to other data than at its check is refused", async (t) => {
  const alice = new Account(100);
  await alice.start();
  t.after(() => alice.stop());
  const options = { name: "alice", url: alice.url, password: undefined, connections: 1 };
  const participant = new HttpParticipant({ ...options, identity: await new HttpParticipant(options).check() });
  alice.identity = "replaced";
  const other = /alice: its address now leads to another participant/;
  await assert.rejects(participant.begin("q.ledger001.1.1.orders"), other);
  await assert.rejects(participant.inDoubt(), other);
});
