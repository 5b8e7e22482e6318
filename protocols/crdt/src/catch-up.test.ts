/** Tests catching up by version (crdt-P10). */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { LOG_SIZE } from "./causal/change-log.ts";
import { CausalContext } from "./causal/context.ts";
import { counter, list, lww, map, mapOf, Replica } from "./index.ts";
import { History, LATEST, RELEASES, SEEDS } from "./releases.fixture.ts";

const todos = list(map({ title: lww.string }));

test("catching up by version gives the same state as merging the whole state", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const history = new History(seed, seed % 2 === 0 ? RELEASES : [LATEST, LATEST, LATEST]);
    for (let i = 0; i < 120; i++) {
      history.step();
      if (i % 25 === 0) history.restart();
      const [from, to] = [history.one(), history.one()];
      const [partial, whole] = ["x", "y"].map((actor) => Replica.decode(LATEST, actor, to.encode()));
      assert.equal(partial!.merge(from.encode(to.version)), whole!.merge(from.encode()));
      assert.deepEqual(partial!.encode(), whole!.encode(), `seed ${seed}, step ${i}`);
    }
  }
});

test("loading or merging an array of catch-ups and states gives the same state as merging them one by one", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const history = new History(seed, seed % 2 === 0 ? RELEASES : [LATEST, LATEST, LATEST]);
    const reader = new Replica(LATEST, "reader");
    const behind = new Replica(LATEST, "behind");
    const log: Uint8Array[] = [];
    reader.onUpdate((update) => log.push(update));
    for (let i = 1; i <= 120; i++) {
      history.step();
      reader.merge(history.one().encode(i % 17 === 0 ? undefined : reader.version));
      if (i % 30 !== 0) continue;
      history.restart();
      assert.deepEqual(Replica.decode(LATEST, "reader", log).encode(), reader.encode(), `seed ${seed}, step ${i}`);
      behind.merge(log);
      assert.deepEqual([behind.encode(), behind.value], [reader.encode(), reader.value], `seed ${seed}, step ${i}`);
    }
  }
});

test("the updates before a damaged one in an array are merged in full, and listeners hear of them", () => {
  const server = new Replica(todos, "server");
  server.mutate((items) => ["a", "b", "c"].forEach((title) => items.push().title.set(title)), 0);
  const client = Replica.decode(todos, "client", server.encode());
  const updates = [2, 0].map((index) => {
    const { version } = server;
    server.mutate((items) => items.remove(index));
    return server.encode(version);
  });
  const heard: unknown[] = [];
  client.onUpdate((update) => heard.push(update));
  client.observe(() => heard.push(client.value));
  assert.throws(() => client.merge([...updates, Uint8Array.of(0)]), { code: "malformed" });
  assert.deepEqual(heard, [...updates, [{ title: "b" }]]);
});

test("loading searches the state once, however many catch-ups have overwritten or removed something", (t) => {
  const server = new Replica(todos, "server");
  server.mutate((items) => {
    for (let i = 0; i < 500; i++) items.push().title.set(`item ${i}`);
  }, 0);
  const log = [server.encode()];
  for (let i = 0; i < 40; i++) {
    const { version } = server;
    server.mutate((items) => (i % 2 === 0 ? items.remove(i) : items.at(i).title.set("changed")), 0);
    // A server that has restarted has no log, so it cannot say where the removed dots were.
    log.push(Replica.decode(todos, "restarted", server.encode()).encode(version));
  }
  const { mock } = t.mock.method(CausalContext.prototype, "has");
  Replica.decode(todos, "client", log.slice(0, 2));
  const withOne = mock.callCount();
  mock.resetCalls();
  assert.deepEqual(Replica.decode(todos, "client", log).value, server.value);
  assert.ok(mock.callCount() < 2 * withOne, `${mock.callCount()} dots were looked up, and ${withOne} for one catch-up`);
});

test("a catch-up looks at as many dots in a long list as in a short one, also through a relay that has restarted", (t) => {
  const { mock } = t.mock.method(CausalContext.prototype, "hasCounter");
  const [short, long] = [20, 3000].map((length) => {
    const author = new Replica(todos, "author");
    author.mutate((items) => {
      for (let i = 0; i < length; i++) items.push().title.set(`item ${i}`);
    }, 0);
    const [client, rows] = [Replica.decode(todos, "client", author.encode()), [author.encode()]];
    const direct = Replica.decode(todos, "direct", rows);
    author.delta();
    author.onUpdate((update) => rows.push(update));
    author.mutate((items) => items.at(7).title.set("changed"), 0);
    author.mutate((items) => items.remove(3));
    author.mutate((items) => items.move(5, 1), 0);
    author.mutate((items) => items.insert(9).title.set("new"), 0);
    const relay = Replica.decode(todos, "relay", rows);
    mock.resetCalls();
    direct.merge(author.encode(direct.version));
    client.merge(relay.encode(client.version));
    const lookups = mock.callCount();
    assert.deepEqual([client.value, direct.value], [author.value, author.value]);
    return lookups;
  });
  assert.equal(long, short);
});

test("catch-ups do not grow while replicas pass their insertions around a ring", () => {
  const ring = ["a", "b", "c"].map((actor) => new Replica(todos, actor));
  for (let i = 0; i < 300; i++) {
    const [from, to] = [ring[i % 3]!, ring[(i + 1) % 3]!];
    from.mutate((items) => items.push().title.set("new"), 0);
    const missed = from.encode(to.version);
    assert.ok(missed.length < 300, `${missed.length} bytes in round ${i}`);
    to.merge(missed);
  }
});

test("a new replica is not sent the keys of what was removed", () => {
  const author = new Replica(mapOf(lww.number), "author");
  author.mutate((all) => all.at("secret").set(1), 0);
  author.mutate((all) => all.remove("secret"));
  assert.doesNotMatch(new TextDecoder().decode(author.encode({})), /secret/);
});

test("one missed edit of a long list takes at most three times the bytes of Yjs, however long the history", () => {
  const doc = new Y.Doc();
  doc.clientID = 2 ** 31;
  const server = new Replica(todos, "server");
  server.mutate((items) => {
    for (let i = 0; i < 2000; i++) items.push().title.set(`item ${i}`);
  }, 1.8e12);
  doc.getArray().push(server.value.map((item) => new Y.Map(Object.entries(item))));
  for (let i = 0; i < 500; i++) server.mutate((items) => items.remove(2 * i));
  const client = Replica.decode(todos, "client", server.encode());
  const vector = Y.encodeStateVector(doc);
  doc.getArray<Y.Map<string>>().get(700).set("title", "changed");
  const limit = 3 * Y.encodeStateAsUpdate(doc, vector).length;
  for (const edit of [
    () => server.root.at(700).title.set("changed"),
    () => server.root.remove(3),
    () => server.root.push().title.set("new"),
  ]) {
    server.mutate(edit, 1.8e12 + 1000);
    const missed = server.encode(JSON.parse(JSON.stringify(client.version)));
    assert.ok(missed.length <= limit, `${missed.length} bytes, and the limit is ${limit}`);
    client.merge(missed);
    assert.deepEqual(client.value, server.value);
  }
});

test("a replica that is further behind than the log of changes reaches still loses what was removed", () => {
  const type = mapOf(lww.number);
  const server = new Replica(type, "server");
  server.mutate((all) => ["gone", "kept"].forEach((key) => all.at(key).set(0)), 0);
  const client = Replica.decode(type, "client", server.encode());
  server.mutate((all) => all.remove("gone"));
  for (let i = 0; i < LOG_SIZE; i++) {
    server.mutate((all) => all.at("busy").set(i), 0);
    server.delta();
  }
  client.merge(server.encode(client.version));
  assert.deepEqual(client.value, { busy: LOG_SIZE - 1, kept: 0 });
});

test("a merge that is too large for the log of changes is still passed on", () => {
  const author = new Replica(todos, "author");
  author.mutate((items) => items.push().title.set("first"), 0);
  const [relay, client] = ["relay", "client"].map((actor) => Replica.decode(todos, actor, author.encode()));
  author.mutate((items) => {
    for (let i = 0; i < LOG_SIZE; i++) items.push().title.set("more");
  }, 0);
  relay!.merge(author.encode(relay!.version));
  client!.merge(relay!.encode(client!.version));
  assert.equal(client!.value.length, LOG_SIZE + 1);
});

test("the log of changes does not keep more than its size of long keys that were removed", () => {
  const type = mapOf(lww.number);
  const server = new Replica(type, "server");
  server.mutate((all) => all.at("kept").set(0), 0);
  const { version } = server;
  for (let i = 0; i < 400; i++) {
    const key = String(i).padEnd(1000, "x");
    server.mutate((all) => all.at(key).set(0), 0);
    server.mutate((all) => all.remove(key));
  }
  assert.ok(server.encode(version).length < 100);
});

test("the counter sums that garbage collection has combined reach a replica that catches up, also from a restarted relay", () => {
  const author = new Replica(counter, "author");
  const [relay, client] = [new Replica(counter, "relay"), new Replica(counter, "client")];
  for (const by of [1, 2, 4]) {
    author.mutate((count) => count.increment(by));
    for (const other of [relay, client]) other.merge(author.encode(other.version));
  }
  assert.equal(author.stable(author.version), 2);
  relay.merge(author.encode(relay.version));
  for (const source of [relay, Replica.decode(counter, "relay", relay.encode())]) {
    const copy = Replica.decode(counter, "client", client.encode());
    copy.merge(source.encode(copy.version));
    assert.deepEqual(copy.encode(), author.encode());
  }
});

test("bytes for a version are rejected by a replica that has not reached it", () => {
  const author = new Replica(todos, "author");
  author.mutate((items) => items.push());
  const { version } = author;
  author.mutate((items) => items.push());
  assert.throws(() => new Replica(todos, "other").merge(author.encode(version)), { code: "gap" });
  assert.throws(() => Replica.decode(todos, "other", author.encode(version)), { code: "gap" });
  assert.throws(() => author.encode({ author: -1 }), { code: "malformed" });
});

test("a removal reaches a replica that caught up in the middle of the same mutate", () => {
  const [author, other] = [new Replica(todos, "author"), new Replica(todos, "other")];
  author.mutate((items) => {
    items.push();
    other.merge(author.encode(other.version));
    items.remove(0);
  });
  other.merge(author.encode(other.version));
  assert.deepEqual(other.value, []);
});

test("a catch-up from within mutate has the edits so far, which the log of changes lacks", () => {
  const author = new Replica(todos, "author");
  author.mutate((items) => items.push().title.set("before"), 0);
  const other = Replica.decode(todos, "other", author.encode());
  author.mutate((items) => {
    items.push().title.set("within");
    other.merge(author.encode(other.version));
  }, 0);
  other.merge(author.encode(other.version));
  assert.deepEqual(other.value, author.value);
});

test("a truncated catch-up is rejected without an effect, and an ArrayBuffer gets advice", () => {
  const history = new History(3, [LATEST]);
  const author = history.one();
  for (let i = 0; i < 5; i++) history.edit();
  const old = Replica.decode(RELEASES[0]!, "old", author.encode());
  for (let i = 0; i < 5; i++) history.edit();
  const [before, missed] = [old.encode(), author.encode(old.version)];
  for (let length = 0; length < missed.length; length++) {
    assert.throws(() => old.merge(missed.subarray(0, length)), { code: "malformed" });
  }
  // @ts-expect-error JavaScript callers pass the result of `response.arrayBuffer()`.
  assert.throws(() => old.merge(missed.buffer), /new Uint8Array\(buffer\)/);
  assert.deepEqual(old.encode(), before);
});
