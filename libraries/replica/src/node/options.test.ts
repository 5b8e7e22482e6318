/** Tests the options of `Node` and `Documents`, and the errors of their starts. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";

import { recordingLog } from "../conventions.fixture.ts";
import { Doc, SharedText } from "@quorate/package/crdt";
import { Documents, hookHandler, Node, postgresHooks } from "@quorate/package/node";
import { settingsOf } from "./options.ts";

const secret = "a secret of enough characters";
const remote = { name: "n1", dataDir: "unused", members: { n1: "10.0.0.1:7501", n2: "10.0.0.2:7501" } };

test("members on different machines need secret or tls, and open only their peer ports", () => {
  assert.throws(() => new Node(remote), /TypeError: without TLS/);
  assert.throws(() => new Node({ ...remote, flags: { insecure: true } }), /TypeError: without TLS/);
  for (const protection of [{ secret }, { tls: false as const }]) {
    const { host, peerListener } = settingsOf({ ...remote, ...protection, listen: "0.0.0.0:9000" });
    assert.deepEqual([host, peerListener], ["127.0.0.1", { host: "0.0.0.0", port: 9000 }]);
    assert.throws(() => new Node({ ...remote, ...protection, flags: { host: "0.0.0.0" } }), /TypeError: .*needs TLS/);
  }
});

test("a node whose list of members has gone missing does not found a cluster of its own", () => {
  const alone = { name: "n1", dataDir: "unused" };
  for (const options of [{ members: undefined }, { secret }, { tls: false as const }]) {
    assert.throws(() => new Node({ ...alone, ...options }), /TypeError: `members` is undefined/);
  }
});

test("a flag that contradicts an option is an error, and so is the cluster option", async () => {
  const logger = recordingLog();
  for (const flags of [
    { name: "n2" },
    { cluster: "n1=a:1" },
    { peerPort: 1 },
    { peerCertFile: "a" },
    { logLevel: "info" },
  ]) {
    assert.throws(() => new Node({ ...remote, secret, logger, flags }), /TypeError: flags.*(set by|contradicts)/);
  }
  const old = { name: "n1", dataDir: "unused", cluster: remote.members };
  assert.throws(() => new Node(old), /TypeError: cluster is not an option.*`members`/);
  await assert.rejects(Documents.start(old), /TypeError: cluster is not an option.*`members`/);
  assert.throws(() => new Node({ ...remote, secret, flags: { electionMs: 1 } }), RangeError);
});

test("the options of the hooks are checked", () => {
  assert.throws(() => hookHandler({ onChange() {} } as never, secret), /onChange is not an option/);
  const database = { query: () => Promise.resolve({ rows: [] }) };
  assert.throws(() => postgresHooks(database, { columns: { jsn: "a" } as never }), /columns.jsn is not an option/);
});

test("a directory or a port that is in use is a QuorateError, and close lets a command finish", async (t) => {
  const options = { name: "n1", dataDir: temporaryDirectory(t), listen: `${ownAddress()}:7501` };
  const node = new Node(options);
  const counter = node.replicate("counter", { initial: { n: 0 }, apply: (state) => ++state.n });
  await node.start();
  await assert.rejects(new Node({ ...options, listen: undefined }).start(), { code: "storage" });
  await assert.rejects(new Node({ ...options, dataDir: temporaryDirectory(t) }).start(), { code: "address" });
  const own = new SyntaxError("mine");
  await assert.rejects(
    counter.read(() => assert.fail(own)),
    own,
  );
  assert.deepEqual(await Promise.all([counter.execute(null), node.close({ timeoutMs: Infinity })]), [1, undefined]);
  for (const call of [counter.execute(null), counter.read(), node.start()])
    await assert.rejects(call, { code: "closed" });
});

test("a start that waits to join ends at its timeout, and closes the node", async (t) => {
  const host = ownAddress();
  const options = { name: "n2", dataDir: temporaryDirectory(t), listen: `${host}:7501`, logger: recordingLog() };
  const node = new Node({ ...options, flags: { join: `${host}:7521` } });
  await assert.rejects(node.start({ timeoutMs: 20 }), { code: "unavailable", outcome: "never" });
  await assert.rejects(node.start(), { code: "closed" });
});

test("a call of Documents that ends without a majority has the outcome never", async (t) => {
  const members = { n1: `${ownAddress()}:7501`, n2: `${ownAddress()}:7501` };
  const documents = await Documents.start({
    dataDir: temporaryDirectory(t),
    members,
    authenticate: () => undefined,
    logger: recordingLog(),
  });
  atEnd(t, () => documents.close({ timeoutMs: 0 }));
  await assert.rejects(documents.revoke("ann", { timeoutMs: 1 }), { code: "unavailable", outcome: "never" });
  const waiting = assert.rejects(documents.delete("notes"), { code: "closed", outcome: "never" });
  await documents.close({ timeoutMs: 0 });
  await waiting;
  await assert.rejects(documents.users("notes"), { code: "closed" });
  assert.throws(() => documents.broadcast("notes", ""), { code: "closed" });
});

test("the change hook may still call Documents while close delivers the last edits", async (t) => {
  const stored: string[] = [];
  const documents: Documents = await Documents.start({
    dataDir: temporaryDirectory(t),
    flags: { documentsChangeMs: 60_000 },
    authenticate: () => undefined,
    change: ({ document }) => (documents.broadcast(document, "saved"), stored.push(document)),
  });
  const doc = new Doc({ client: 1 });
  doc.root("text", SharedText).insert(0, "last");
  await documents.content().apply("notes", doc.encode());
  await documents.close({ timeoutMs: Infinity });
  assert.deepEqual(stored, ["notes"]);
});
