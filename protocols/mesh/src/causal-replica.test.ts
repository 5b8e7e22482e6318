import assert from "node:assert/strict";
import { test } from "node:test";

import { collectionOf } from "./change.ts";
import { CausalReplica } from "./causal-replica.ts";
import { ROW } from "./table.ts";

const HITS = collectionOf("counter", "hits");
const USERS = collectionOf("set", "users");

function sendChanges(from: CausalReplica, to: CausalReplica): void {
  from.takeUnsent();
  to.takeUnsent();
  to.receive(from.since(to.version).changes);
}

function sendState(from: CausalReplica, to: CausalReplica): void {
  from.takeUnsent();
  to.takeUnsent();
  const snapshot = from.snapshot();
  to.stage(snapshot.rows);
  to.join(snapshot);
}

for (const send of [sendChanges, sendState]) {
  test(`a delete wins over concurrent increments, and later ones count from 0 (${send.name})`, () => {
    const [a, b] = [new CausalReplica(10_000), new CausalReplica(10_000)];
    a.increment("1-a", { collection: HITS, amount: 100 });
    send(a, b);
    a.increment("1-a", { collection: HITS, amount: 10 });
    b.delete("1-b", HITS, "");
    b.increment("1-b", { collection: HITS, amount: 1 });
    send(a, b);
    send(b, a);
    assert.deepEqual([a.store.count(HITS), b.store.count(HITS)], [1, 1]);
    a.delete("1-a", HITS, "");
    send(a, b);
    assert.deepEqual([a.store.rows(), b.store.rows()], [[], []]);
  });

  test(`each actor's presence keys follow its own writes and others' deletes (${send.name})`, () => {
    const [a, b, collection] = [new CausalReplica(10_000), new CausalReplica(10_000), collectionOf("presence", "room")];
    const tracked = () =>
      ["1-a", "1-b"].map((actor) => [...b.store.trackedBy(actor).values()].map((keys) => Array.from(keys)));
    for (const key of ["ada", "bob"]) a.write("1-a", { collection, key, value: "1" });
    b.write("1-b", { collection, key: "ada", value: "1", expiresMs: 5 });
    send(a, b);
    assert.deepEqual(tracked(), [[["ada", "bob"]], [["ada"]]]);
    assert.deepEqual(
      [4, 5].map((nowMs) => b.store.hasTracked(collection, ["1-b"], nowMs)),
      [true, false],
    );
    a.write("1-a", { collection, key: "ada", value: undefined });
    b.delete("1-b", collection, "bob");
    send(a, b);
    assert.deepEqual(tracked(), [[], [["ada"]]]);
  });
}

test("writes that happen while a state arrives in pieces survive the join", () => {
  const [a, b] = [new CausalReplica(10_000), new CausalReplica(10_000)];
  a.increment("1-a", { collection: HITS, amount: 100 });
  for (const key of ["early", "late", "kept"]) a.write("1-a", { collection: USERS, key, value: "" });
  const changes = a.takeUnsent();
  a.increment("1-a", { collection: HITS, amount: 10 });
  const snapshot = a.snapshot();
  b.receive(changes.slice(0, 2));
  b.delete("1-b", USERS, "early");
  b.takeUnsent();
  for (let at = 0; at < snapshot.rows.length; at += ROW) b.stage(snapshot.rows.slice(at, at + ROW));
  b.receive(changes);
  b.delete("1-b", USERS, "late");
  b.increment("1-b", { collection: HITS, amount: 1 });
  b.takeUnsent();
  b.join(snapshot);
  assert.deepEqual([b.store.keys(USERS), b.store.count(HITS)], [["kept"], 111]);
});
