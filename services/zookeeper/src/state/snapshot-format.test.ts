import assert from "node:assert/strict";
import { test } from "node:test";

import { receiveWithValues, snapshotWithValues } from "@quorate/consensus";
import { MalformedInput } from "@quorate/kernel";

import { Code } from "./errors.ts";
import { Int } from "./node-table.ts";
import { create, remove, setData, TestClient } from "./requests.fixture.ts";
import { ZooKeeperStore } from "./store.ts";

/** Everything that clients can read. */
function contents({ tree, zxid, sessions }: ZooKeeperStore): unknown {
  const nodes: [string, ...unknown[]][] = [];
  for (let row = 0; row < tree.nodes.size; row++) {
    const path = tree.nodes.pathAt(row);
    if (path === undefined) continue;
    nodes.push([
      path,
      tree.contentAt(row),
      tree.stat(row),
      tree.aclAt(row),
      tree.children(row).toSorted(),
      tree.nodes.int(row, Int.below),
    ]);
  }
  return [
    nodes.toSorted(([a], [b]) => a.localeCompare(b)),
    zxid,
    sessions.all(),
    tree.bytes,
    tree.ephemerals,
    tree.values.count,
  ];
}

function restored(pieces: readonly Uint8Array[]): ZooKeeperStore {
  const store = new ZooKeeperStore();
  const snapshot = receiveWithValues(store);
  for (const piece of pieces) snapshot.write(piece);
  snapshot.finish();
  store.install(snapshot.machine);
  return store;
}

function populated(): TestClient {
  const client = new TestClient();
  for (let number = 0; number < 3000; number++) {
    const data = `data ${number} \u00ff`.repeat(number % 4 === 0 ? 50 : 1);
    client.do(create(`/n${number}`, { data, flags: number % 3 === 0 ? 1 : 0 }));
  }
  for (let number = 0; number < 3000; number += 5) client.do(remove(`/n${number}`));
  client.do(create("/n1/below", { acl: [{ permissions: 1, scheme: "digest", id: "a:b" }] }));
  return client;
}

test("a snapshot shows the tree at the time it was begun, whatever changes meanwhile", () => {
  const client = populated();
  const expected = contents(client.store);
  const digest = client.store.digest();
  const source = snapshotWithValues(client.store);
  const pieces: Uint8Array[] = [];
  let turn = 0;
  client.serve({ type: "configure", config: "server.1=a:1:2" });
  for (let piece = source.next(); piece !== undefined; piece = source.next()) {
    pieces.push(piece);
    // Changes and deletes nodes, and reuses the rows of deleted ones.
    for (let number = 1; number < 3000; number += 7) {
      client.do(setData(`/n${number}`, `changed ${turn}`.repeat(turn % 2 === 0 ? 50 : 1)));
      client.do(remove(`/n${number + 1}`));
      client.do(create(`/later-${turn}-${number}`));
    }
    turn++;
  }
  source.close();
  const copy = restored(pieces);
  assert.deepEqual(contents(copy), expected);
  assert.equal(copy.digest(), digest);
});

test("a restored store continues like the original", () => {
  const client = populated();
  const source = snapshotWithValues(client.store);
  const pieces: Uint8Array[] = [];
  for (let piece = source.next(); piece !== undefined; piece = source.next()) pieces.push(piece);
  const copy = restored(pieces);
  const twin = Object.assign(Object.create(TestClient.prototype) as TestClient, client, { store: copy });
  for (const each of [client, twin]) {
    assert.equal(each.do(create("/n1/seq-", { flags: 2 })).path, "/n1/seq-0000000001");
    assert.equal(each.close().code, Code.ok);
  }
  assert.deepEqual(contents(copy), contents(client.store));
  assert.equal(copy.digest(), client.store.digest());
});

test("a snapshot can be written whatever permissions a client has requested", () => {
  const client = new TestClient();
  const { tree } = client.store;
  const acl = [{ permissions: -1, scheme: "digest", id: "a:b" }];
  assert.equal(client.do(create("/a", { acl })).code, Code.ok);
  const source = snapshotWithValues(client.store);
  assert.ok(source.next() !== undefined);
  source.close();
  assert.equal(tree.aclAt(tree.find("/a")!)[0]!.permissions, 0xffff_ffff);
});

test("an altered or truncated snapshot is rejected", () => {
  const source = snapshotWithValues(new TestClient().store);
  const [head, piece] = [source.next()!, source.next()!];
  source.close();
  restored([head, piece]);
  assert.throws(() => restored([head, piece.slice(0, -1)]), MalformedInput);
  const altered = piece.slice();
  altered[60]! ^= 1;
  assert.throws(() => restored([head, altered]), MalformedInput);
});
