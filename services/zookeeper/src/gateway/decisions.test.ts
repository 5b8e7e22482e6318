/**
 * Tests where this server deviates from ZooKeeper on purpose, and where it follows ZooKeeper although that surprises
 * users. Each test has the title of a table row in docs/reference/zookeeper-compatibility.md.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import net from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";

import { read, sync, watchTree } from "../client/requests.ts";
import { lineOf, parseServer } from "../ensemble/configured-servers.ts";
import { listingOf, nextServers } from "../ensemble/listed-servers.ts";
import { missingChanges } from "../ensemble/member-changes.ts";
import type { JuteWriter } from "../wire/writer.ts";
import { serversAfter } from "../ensemble/requested-servers.ts";
import { Permission } from "../state/acl.ts";
import { EventType } from "../state/data-tree.ts";
import { Code } from "../state/errors.ts";
import { create, multi, type Operation, remove, setAcl, setData, TestClient } from "../state/requests.fixture.ts";
import { CONFIG_NODE } from "../state/store.ts";
import { adminRoutes } from "./admin-routes.ts";
import { stats } from "./stats.ts";
import { CLOSE, Read } from "./opcodes.ts";
import { Reaper } from "./reaper.ts";
import { serverSettings } from "./server-settings.ts";
import { RawClient, type Reply, serve } from "./server.fixture.ts";

const EPHEMERAL = 1;
const CONTAINER = 4;
const TTL = 5;
const MINUTE_MS = 60_000;
const PAGE = new URL("../../../../docs/reference/zookeeper-compatibility.md", import.meta.url);

/** Titles of the tests below. */
const decisions: string[] = [];

function decision(title: string, run: (t: TestContext) => Promise<void> | void): void {
  decisions.push(title);
  test(title, run);
}

function ask(client: RawClient, { op, record }: Operation): Promise<Reply> {
  return client.request(op, record);
}

/** Sends a four-letter word. */
async function answerTo(port: number, word: string): Promise<string> {
  const socket = net.connect(port, "127.0.0.1");
  socket.write(word);
  return text(socket);
}

/** Adds a persistent watch. */
const persistent = (path: string) => (out: JuteWriter) => {
  out.text(path);
  out.int(0);
};

decision("a server loses the quorum, and a client accepts read-only connections", async (t) => {
  const { port, group } = await serve(t, { tickMs: 100 });
  const client = await RawClient.connect(t, port);
  await ask(client, create("/a"));
  group.report({ leader: undefined });
  group.hold();
  await client.closed;
  const refused = new RawClient(t, port);
  refused.send((out) => out.raw(new Uint8Array(45)));
  await refused.closed;
  const { session, password } = client;
  const reader = await RawClient.connect(t, port, { session, password, readOnly: true });
  assert.deepEqual([reader.isReadOnly, reader.session], [true, session]);
  assert.equal((await ask(reader, read("exists", "/a"))).code, Code.ok);
  assert.equal((await ask(reader, remove("/a"))).code, Code.notReadOnly);
  const leaving = await RawClient.connect(t, port, { readOnly: true });
  assert.equal((await leaving.request(CLOSE, new Uint8Array(0))).code, Code.ok);
  await leaving.closed;
  group.report({ leader: "n1" });
  group.release();
  await reader.closed;
  assert.equal((await RawClient.connect(t, port, { session, password })).session, session);
});

decision("all servers were down for longer than a session's timeout", () => {
  const lost = new TestClient();
  const elsewhere = new TestClient(lost.store);
  lost.do(create("/leader", { flags: EPHEMERAL }));
  elsewhere.serve({ type: "renew", server: "n2", sessions: [elsewhere.session] });
  lost.timeMs += 9999;
  lost.serve({ type: "start", server: "n1" });
  assert.ok(lost.stat("/leader"));
  lost.timeMs += 1;
  lost.serve({ type: "start", server: "n1" });
  assert.equal(lost.stat("/leader"), undefined);
  assert.equal(elsewhere.do(create("/x")).code, Code.ok);
});

decision("a container is empty", async (t) => {
  const { server, store } = await serve(t);
  const client = new TestClient(store);
  for (const path of ["/lock", "/unused"]) client.do(create(path, { flags: CONTAINER }));
  client.do(create("/lock/x"));
  client.do(remove("/lock/x"));
  const reaper = new Reaper(serverSettings("n1").containerMs);
  assert.deepEqual(reaper.due(server.view.store.tree, 0, 0), []);
  assert.deepEqual(reaper.due(store.tree, MINUTE_MS - 1, 0), []);
  assert.deepEqual(reaper.due(store.tree, MINUTE_MS, 0), ["/lock"]);
});

decision("the tree takes half of the process's heap", async (t) => {
  const { port } = await serve(t, { treeMemoryBytes: 3000 });
  const client = await RawClient.connect(t, port);
  const codeOf = async (operation: Operation): Promise<number> => {
    return (await ask(client, operation)).code;
  };
  assert.equal(await codeOf(create("/a", { data: "x".repeat(2000) })), Code.ok);
  assert.equal(await codeOf(create("/b")), Code.quotaExceeded);
  assert.equal(await codeOf(setData("/a", "")), Code.quotaExceeded);
  assert.equal(await codeOf(multi(remove("/a"), create("/b"))), Code.quotaExceeded);
  assert.equal(await codeOf(multi(remove("/a"))), Code.ok);
  assert.equal(await codeOf(create("/b")), Code.ok);
});

decision("watches take a quarter of the process's heap", async (t) => {
  const { port } = await serve(t, { watchBytes: 1 << 20 });
  const [modest, greedy] = [await RawClient.connect(t, port), await RawClient.connect(t, port)];
  const watch = (client: RawClient, path: string) => ask(client, read("exists", path, true));
  await watch(modest, "/a");
  await assert.rejects(async () => {
    for (let i = 0; i < 10; i++) await watch(greedy, `/${i}${"x".repeat(100_000)}`);
  });
  // The memory that the closed connection's watches used is free again.
  assert.equal((await watch(modest, `/${"x".repeat(300_000)}`)).code, Code.noNode);
});

decision("a one-shot watch fires where the client has a persistent watch, too", async (t) => {
  const { port } = await serve(t);
  const client = await RawClient.connect(t, port);
  await ask(client, create("/a"));
  await client.request(Read.addWatch, persistent("/a"));
  await ask(client, read("getData", "/a", true));
  for (let change = 0; change < 2; change++) {
    client.begin(setData("/a", "x").op, setData("/a", "x").record);
    const event = await client.reply();
    assert.deepEqual([event.xid, event.body.int()], [-1, EventType.dataChanged]);
    assert.equal((await client.reply()).code, Code.ok);
  }
});

decision("a client adds a persistent and a recursive watch on the same path", async (t) => {
  const { port } = await serve(t);
  const writer = await RawClient.connect(t, port);
  for (const path of ["/a", "/b"]) await ask(writer, create(path));
  const client = await RawClient.connect(t, port);
  await client.request(Read.addWatch, persistent("/a"));
  for (const path of ["/a", "/b"]) await ask(client, watchTree(path));
  await client.request(Read.addWatch, persistent("/b"));
  for (const path of ["/a/x", "/b/x"]) await ask(writer, create(path));
  client.begin(Read.sync, sync("/").record);
  const types: number[] = [];
  for (let next = await client.reply(); next.xid === -1; next = await client.reply()) {
    types.push(next.body.int());
  }
  const { created, childrenChanged } = EventType;
  assert.deepEqual(types, [created, childrenChanged, created, childrenChanged]);
});

decision("the parts of a `multi` together exceed an enforced quota", () => {
  const client = new TestClient();
  client.do(create("/q"));
  client.do(create("/zookeeper/quota/q"));
  const limits = "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2";
  client.do(create("/zookeeper/quota/q/zookeeper_limits", { data: limits }));
  client.do(create("/zookeeper/quota/q/zookeeper_stats"));
  client.enforcesQuotas = true;
  assert.equal(client.do(multi(create("/q/a"), create("/q/b"))).code, Code.quotaExceeded);
  assert.equal(client.do(multi(create("/q/a"))).code, Code.ok);
});

decision("Java's client with a chroot reconnects while it watches the configuration", async (t) => {
  const { port } = await serve(t);
  const client = await RawClient.connect(t, port);
  client.begin(Read.setWatches, (out) => {
    out.long(0);
    out.vector([`/app${CONFIG_NODE}`], (writer, name) => writer.text(name));
    out.vector([], () => {});
    out.vector([], () => {});
  });
  // No event precedes the reply.
  assert.deepEqual([(await client.reply()).xid], [1]);
});

decision("the counter in zxids is full after 4.3 billion writes", () => {
  const client = new TestClient();
  client.store.zxid = 2 ** 33 - 1;
  assert.equal(client.do(create("/a")).zxid, 2 ** 33);
  assert.equal(client.stat("/a")!.czxid, 2 ** 33);
});

decision("`sync` on a deposed leader", async (t) => {
  const { port, group } = await serve(t, { requestMs: 100 });
  const client = await RawClient.connect(t, port);
  // A `sync` needs the group to confirm its leader, so it cannot complete while the test holds the group back.
  group.hold();
  client.begin(Read.sync, sync("/").record);
  await client.closed;
});

decision("a session's password", async (t) => {
  const { port } = await serve(t);
  const [first, second] = [await RawClient.connect(t, port), await RawClient.connect(t, port)];
  assert.notEqual(first.password, second.password);
  const forged = { session: first.session, password: second.password };
  assert.equal((await RawClient.connect(t, port, forged)).session, 0);
});

decision("four-letter words without a whitelist", async (t) => {
  const { port } = await serve(t);
  for (const word of ["conf", "envi", "isro", "mntr", "ruok", "srvr", "stat", "cons"]) {
    assert.equal((await answerTo(port, word)).includes("not executed"), word === "cons");
  }
});

decision("a four-letter word arrives while the server does not serve yet", async (t) => {
  const { port, group } = await serve(t, { allowsReadOnly: false });
  group.report({ leader: undefined });
  assert.match(await answerTo(port, "srvr"), /^This ZooKeeper instance is not currently serving req/);
  assert.deepEqual([await answerTo(port, "isro"), await answerTo(port, "ruok")], ["null", "imok"]);
});

decision("`extendedTypesEnabled` is not set", () => {
  const client = new TestClient();
  assert.equal(client.do(create("/brief", { flags: TTL, ttlMs: 1000 })).code, Code.ok);
});

decision("a user of the AdminServer downloads or replaces the tree", async (t) => {
  const { server } = await serve(t);
  const routes = adminRoutes(server);
  const request = { headers: { authorization: "digest user:password" } } as IncomingMessage;
  for (const name of ["snapshot", "restore"]) {
    const { status } = await routes.get(`/commands/${name}`)!.answer(request);
    assert.equal(status, 401);
  }
});

decision("a session has moved to another server, and its old connection is still open", async (t) => {
  const { port, store, group } = await serve(t);
  const { session, password, closed } = await RawClient.connect(t, port);
  new TestClient(store).serve({ type: "resume", session, password, timeoutMs: 9000, server: "n2" });
  group.group.emit({ type: "applied" } as never);
  await closed;
});

decision("an access control list names `sasl` or `x509`, and no `authProvider.N` is set", async (t) => {
  const client = await RawClient.connect(t, (await serve(t)).port);
  for (const scheme of ["sasl", "x509"]) {
    const acl = [{ permissions: Permission.all, scheme, id: "CN=a" }];
    assert.equal((await ask(client, create(`/${scheme}`, { acl }))).code, Code.ok);
  }
});

const NO_CHANGE = { joining: "", leaving: "", members: "", version: -1 };

decision("`reconfig` with a line without an address for clients", () => {
  const isAccepted = (joining: string): boolean =>
    serversAfter("server.1=a:1:2;3", { ...NO_CHANGE, joining }) !== undefined;
  assert.deepEqual(["server.1=a:1:2", "server.2=b:1:2"].map(isAccepted), [false, true]);
});

decision("`reconfig` leaves a single server", async (t) => {
  assert.match(await answerTo((await serve(t)).port, "srvr"), /^Mode: standalone$/m);
  const { port } = await serve(t, { allowsStandalone: false });
  assert.match(await answerTo(port, "srvr"), /^Mode: leader$/m);
});

decision("the lines `server.N` differ between servers", () => {
  const present = [1, 2].map((id) => parseServer([`server.${id}`, "a:1:2"]));
  const after = (isAgreed: boolean): string =>
    listingOf(nextServers(present, [present[0]!], { isAgreed, isLeader: true, isGone: () => false }));
  assert.deepEqual([after(false), after(true)], ["1, 2", "1, 2 (observer)"]);
});

decision("a server returns with an empty disk", () => {
  const servers = [1, 2].map((id) => parseServer([`server.${id}`, "a:1:2"]));
  const none = { outgoing: [], learners: [], promotable: [], traits: [] };
  const configuration = { voters: ["1"], removed: ["2"], ...none };
  // The member is added as a voter, and the group gives it its vote once it has caught up.
  const added = { type: "add", node: "2+2", as: "voter", address: "a:1" };
  assert.deepEqual(missingChanges(servers, configuration), [added]);
});

// This row needs an ensemble of processes, so its test is in tests/src/zookeeper/rare-routines.long.test.ts.
decisions.push("all servers are restored from snapshots of different times");

decision("an access control list has an address in an unusual form", async (t) => {
  const { port, store } = await serve(t);
  const client = await RawClient.connect(t, port);
  const only = (id: string) => ({ acl: [{ permissions: Permission.all, scheme: "ip", id }] });
  assert.equal((await ask(client, create("/a", only("010.0.0.1")))).code, Code.invalidAcl);
  await ask(client, create("/a", only("0::01")));
  assert.equal(store.tree.aclAt(store.tree.find("/a")!)[0]!.id, "0:0:0:0:0:0:0:1");
});

decision("a string has a character beyond U+FFFF", async (t) => {
  const client = await RawClient.connect(t, (await serve(t)).port);
  assert.equal((await ask(client, sync("/😀"))).body.text(), "/😀");
});

decision("monitoring asks for stats of ZooKeeper's queues, caches, handshakes or JVM", async (t) => {
  const { port } = await serve(t);
  assert.doesNotMatch(await answerTo(port, "mntr"), /processor|cache|jvm/);
  assert.doesNotMatch(await answerTo(port, "envi"), /^java/m);
});

decision("the settings in `conf` and `icfg`", async (t) => {
  const { port } = await serve(t, { dataDir: "/missing" });
  assert.match(await answerTo(port, "conf"), /^dataDir=\/missing$/m);
});

decision("`getEphemerals` with a prefix", async (t) => {
  const { port } = await serve(t);
  const client = await RawClient.connect(t, port);
  for (const path of ["/app", "/application", "/other"]) {
    await ask(client, create(path, { flags: EPHEMERAL }));
  }
  const { body } = await client.request(Read.getEphemerals, (out) => out.text("/app"));
  assert.deepEqual(
    body.vector((item) => item.text()),
    ["/app", "/application"],
  );
});

decision("`zk_watch_count` with one persistent watch", async (t) => {
  const { server, port } = await serve(t);
  const client = await RawClient.connect(t, port);
  await client.request(Read.addWatch, persistent("/a"));
  assert.equal(stats(server.view).get("watch_count"), 2);
});

decision("a node changes while a client with a persistent watch is disconnected", async (t) => {
  const { port } = await serve(t);
  const client = await RawClient.connect(t, port);
  const { zxid } = await ask(client, create("/a"));
  await ask(client, setData("/a", "missed"));
  const { xid } = await client.request(Read.setWatches2, (out) => {
    out.long(zxid);
    for (const paths of [[], [], [], ["/a"], []]) {
      out.vector(paths, (writer, path) => writer.text(path));
    }
  });
  // The next packet is the reply, so no event was sent.
  assert.equal(xid, 3);
  client.begin(setData("/a", "seen").op, setData("/a", "seen").record);
  assert.equal((await client.reply()).body.int(), EventType.dataChanged);
});

decision("a client without the permission to read calls `exists`, or watches the node", async (t) => {
  const { port } = await serve(t);
  const [owner, other] = [await RawClient.connect(t, port), await RawClient.connect(t, port)];
  await ask(owner, create("/a"));
  assert.equal((await ask(other, read("exists", "/a", true))).code, Code.ok);
  const writable = { permissions: Permission.write, scheme: "world", id: "anyone" };
  await ask(owner, setAcl("/a", [writable]));
  await ask(owner, setData("/a", "secret"));
  // The next packet is the reply, so no event was sent.
  const { xid, code } = await ask(other, read("exists", "/a"));
  assert.deepEqual([xid, code], [2, Code.noAuth]);
});

decision("`srvr` while no client is connected", async (t) => {
  const { port } = await serve(t);
  assert.match(await answerTo(port, "srvr"), /^Connections: 1$/m);
});

decision("`/zookeeper/config` without addresses for clients in the lines of `zoo.cfg`", () => {
  const lines = ["server.1=a:2888:3888:participant", "server.2=b:2888:3888:observer;b:2181"];
  const written = lines.map((line) => lineOf(parseServer(line.split("=") as [string, string])));
  assert.deepEqual(written, lines);
});

test("each row of the tables in the documentation has its test here", () => {
  const [, tables = ""] = readFileSync(PAGE, "utf8").split("## Differences\n");
  const [section = ""] = tables.split("\n## ");
  const titles = [...section.matchAll(/^\| (.+?) *\|/gm)].map(([, title]) => title!);
  const rows = titles.filter((title) => !["case", "situation"].includes(title) && !title.startsWith("---"));
  assert.deepEqual(rows, decisions);
});
