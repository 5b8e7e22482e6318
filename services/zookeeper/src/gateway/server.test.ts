import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import type { JuteWriter } from "../wire/writer.ts";
import { READ_ACL } from "../state/acl.ts";
import { EventType } from "../state/data-tree.ts";
import { Code } from "../state/errors.ts";
import { Op, readMultiHeader } from "../state/requests.ts";
import { create, multi, remove, setData } from "../state/requests.fixture.ts";
import { isListed } from "./identification.ts";
import { CLOSE, Read } from "./opcodes.ts";
import { RawClient, type Reply, serve } from "./server.fixture.ts";

const watched = (path: string) => (out: JuteWriter) => {
  out.text(path);
  out.boolean(true);
};
const unwatched = (path: string) => (out: JuteWriter) => {
  out.text(path);
  out.boolean(false);
};

/** Type and path of a notification. */
function eventOf({ xid, body }: Reply): readonly [number, string] {
  assert.equal(xid, -1);
  const type = body.int();
  body.int();
  return [type, body.text()];
}

async function word(port: number, question: string): Promise<string> {
  const socket = net.connect(port, "127.0.0.1");
  socket.write(question);
  return text(socket);
}

test("replies are sent in the order of requests, and reads see earlier writes", async (t) => {
  const { port } = await serve(t);
  const client = await RawClient.connect(t, port);
  const { op, record } = create("/a", { data: "1" });
  client.begin(op, record);
  client.begin(Read.getData, unwatched("/a"));
  client.begin(setData("/a", "2").op, setData("/a", "2").record);
  client.begin(Read.getData, unwatched("/a"));
  const replies = [await client.reply(), await client.reply(), await client.reply(), await client.reply()];
  assert.deepEqual(
    replies.map(({ xid }) => xid),
    [1, 2, 3, 4],
  );
  assert.deepEqual([replies[1]!.body.binary(), replies[3]!.body.binary()], ["1", "2"]);
});

test("requests that come with the handshake are answered after it", async (t) => {
  const { port, group } = await serve(t);
  group.hold();
  const connecting = RawClient.connect(t, port);
  await new Promise((resolve) => setTimeout(resolve, 20));
  group.release();
  const client = await connecting;
  assert.ok(client.session > 0);
});

test("a client receives the event before the reply that could show the change", async (t) => {
  const { port } = await serve(t);
  const client = await RawClient.connect(t, port);
  await client.request(create("/a").op, create("/a").record);
  await client.request(Read.getData, watched("/a"));
  await client.request(Read.getChildren, watched("/"));
  const { op, record } = multi(setData("/a", "x"), remove("/a"), create("/a"));
  client.begin(op, record);
  assert.deepEqual(eventOf(await client.reply()), [EventType.dataChanged, "/a"]);
  assert.deepEqual(eventOf(await client.reply()), [EventType.childrenChanged, "/"]);
  assert.equal((await client.reply()).xid, 4);
});

test("a recursive watch reports nodes below its path, and stays", async (t) => {
  const { port } = await serve(t);
  const watcher = await RawClient.connect(t, port);
  const writer = await RawClient.connect(t, port);
  const recursive = (out: JuteWriter): void => {
    out.text("/r");
    out.int(1);
  };
  await watcher.request(Read.addWatch, recursive);
  for (const { op, record } of [create("/r"), create("/r/a"), setData("/r/a", "x"), remove("/r/a")]) {
    await writer.request(op, record);
  }
  const events = [];
  for (let count = 0; count < 4; count++) events.push(eventOf(await watcher.reply()));
  assert.deepEqual(events, [
    [EventType.created, "/r"],
    [EventType.created, "/r/a"],
    [EventType.dataChanged, "/r/a"],
    [EventType.deleted, "/r/a"],
  ]);
});

test("watches that a client registers again fire for changes that it missed", async (t) => {
  const { port, store } = await serve(t);
  const client = await RawClient.connect(t, port);
  await client.request(create("/old").op, create("/old").record);
  await client.request(create("/gone").op, create("/gone").record);
  const since = store.zxid;
  await client.request(setData("/old", "new").op, setData("/old", "new").record);
  await client.request(remove("/gone").op, remove("/gone").record);
  client.begin(Read.setWatches, (out) => {
    out.long(since);
    out.vector(["/old", "/gone"], (writer, path) => writer.text(path));
    out.vector(["/later"], (writer, path) => writer.text(path));
    out.vector(["/old"], (writer, path) => writer.text(path));
  });
  assert.deepEqual(eventOf(await client.reply()), [EventType.dataChanged, "/old"]);
  assert.deepEqual(eventOf(await client.reply()), [EventType.deleted, "/gone"]);
  assert.equal((await client.reply()).code, Code.ok);
  client.begin(create("/later").op, create("/later").record);
  assert.deepEqual(eventOf(await client.reply()), [EventType.created, "/later"]);
});

async function resume(t: TestContext, port: number, { session, password }: RawClient): Promise<RawClient> {
  return RawClient.connect(t, port, { session, password });
}

test("a session is resumed with its password, and its earlier connection ends", async (t) => {
  const { port } = await serve(t);
  const first = await RawClient.connect(t, port);
  await first.request(create("/e", { flags: 1 }).op, create("/e", { flags: 1 }).record);
  const forged = await RawClient.connect(t, port, { session: first.session });
  assert.deepEqual([forged.session, forged.timeoutMs], [0, 0]);
  const second = await resume(t, port, first);
  assert.equal(second.session, first.session);
  await first.closed;
  assert.equal((await second.request(Read.exists, unwatched("/e"))).code, Code.ok);
  assert.equal((await second.request(CLOSE, new Uint8Array(0))).code, Code.ok);
  await second.closed;
  assert.equal((await resume(t, port, first)).session, 0);
});

test("a local session survives the time without a leader", async (t) => {
  const { port, group } = await serve(t, { tickMs: 100, localSessions: "on" });
  const client = await RawClient.connect(t, port);
  group.report({ leader: undefined });
  await client.closed;
  const { session, password } = client;
  const reader = await RawClient.connect(t, port, { session, password, readOnly: true });
  assert.deepEqual([reader.isReadOnly, reader.session], [true, session]);
  group.report({ leader: "n1" });
  await reader.closed;
  assert.equal((await resume(t, port, client)).session, session);
});

test("malformed input ends at most its own connection", async (t) => {
  const { port } = await serve(t, { maxPacketBytes: 1000 });
  const witness = await RawClient.connect(t, port);
  const client = await RawClient.connect(t, port);
  assert.equal((await client.request(1, new Uint8Array(3))).code, Code.marshalling);
  assert.equal((await client.request(Read.getData, new Uint8Array(2))).code, Code.marshalling);
  assert.equal((await client.request(77, new Uint8Array(0))).code, Code.unimplemented);
  client.raw(Buffer.from([0, 1, 0, 0]));
  await client.closed;
  const negative = await RawClient.connect(t, port);
  negative.raw(Buffer.from([255, 0, 0, 0]));
  await negative.closed;
  assert.equal((await witness.request(Read.exists, unwatched("/"))).code, Code.ok);
});

test("four-letter words get ZooKeeper's answers if they are allowed", async (t) => {
  const { port } = await serve(t);
  await RawClient.connect(t, port);
  assert.equal(await word(port, "ruok"), "imok");
  const srvr = await word(port, "srvr");
  assert.match(srvr, /^Zookeeper version: 3\.9\.\d+-\w+, built on/);
  assert.match(srvr, /\nMode: standalone\nNode count: 5\n$/);
  assert.match(await word(port, "mntr"), /^zk_version\t3.*\nzk_server_state\tstandalone\n/s);
  assert.equal(await word(port, "dump"), "dump is not executed because it is not in the whitelist.\n");
  assert.equal(await word(port, "what"), "");
  const open = await serve(t, { words: new Set(["*"]), described: { serverId: 7 } });
  const client = await RawClient.connect(t, open.port);
  await client.request(Read.exists, unwatched("/"));
  assert.match(
    await word(open.port, "cons"),
    /\(queued=0,recved=2,sent=2,sid=0x\w+,lop=EXIS,est=\d+,to=10000,lcxid=0x1,lzxid=0x\w+,lresp=\d+,llat=\d+,/,
  );
  assert.match(await word(open.port, "conf"), /^clientPort=\d+\n.*\nserverId=7\n$/s);
});

test("words report the disk space and set the mask of the trace", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-words-"));
  t.after(() => rmSync(directory, { recursive: true }));
  mkdirSync(path.join(directory, "log"));
  writeFileSync(path.join(directory, "log", "file"), "12345");
  const words = new Set(["dirs", "gtmk", "stmk", "hash"]);
  const directories = { dataDir: directory, dataLogDir: `${directory}/none` };
  const { port, store } = await serve(t, { words, ...directories });
  assert.equal(await word(port, "dirs"), "datadir_size: 5\nlogdir_size: 0\n");
  assert.equal(await word(port, "gtmk"), "306");
  assert.equal(await word(port, "stmk\0\0\0\0\0\0\0\x08"), "8");
  assert.equal(await word(port, "gtmk"), "8");
  store.digests.observe(127, 128, 5);
  assert.equal(await word(port, "hash"), "80: 5\n");
});

test("clients must authenticate themselves if the settings require it", async (t) => {
  const requiredSchemes = new Set(["digest"]);
  const { port } = await serve(t, { requiredSchemes });
  const stranger = await RawClient.connect(t, port);
  assert.equal((await stranger.request(Read.exists, unwatched("/"))).code, Code.saslRequired);
  await stranger.closed;
  const user = await RawClient.connect(t, port);
  await user.request(Read.auth, (out) => {
    out.int(0);
    out.text("digest");
    out.binary("user:password");
  });
  assert.equal((await user.request(Read.exists, unwatched("/"))).code, Code.ok);
});

test("access control lists have no effect if the settings say so", async (t) => {
  const { port } = await serve(t, { skipsAcl: true });
  const client = await RawClient.connect(t, port);
  await client.request(create("/a", { acl: READ_ACL }).op, create("/a", { acl: READ_ACL }).record);
  const { op, record } = setData("/a", "x");
  assert.equal((await client.request(op, record)).code, Code.ok);
  const { body } = await client.request(Read.whoAmI, new Uint8Array(0));
  assert.deepEqual(
    body.vector((item) => [item.text(), item.text()]),
    [["ip", "127.0.0.1"]],
  );
});

test("whoAmI lists the administrator as super, and an IPv6 address once", async (t) => {
  const { port } = await serve(t, { superDigest: "super:D/InIHSb7yEEbrWz8b9l71RjZJU=" });
  const client = await RawClient.connect(t, port);
  await client.request(Read.auth, (out) => {
    out.int(0);
    out.text("digest");
    out.binary("super:test");
  });
  const { body } = await client.request(Read.whoAmI, new Uint8Array(0));
  const listed = body.vector((item) => `${item.text()}:${item.text()}`);
  assert.deepEqual(listed, ["ip:127.0.0.1", "digest:super", "super:"]);
  const forms = ["::1", "0:0:0:0:0:0:0:1"].map((id) => isListed({ scheme: "ip", id }));
  assert.deepEqual(forms, [false, true]);
});

test("above globalOutstandingLimit, each connection has only one request in flight", async (t) => {
  const { port, group, server, store } = await serve(t, { maxOutstanding: 4 });
  const clients = [await RawClient.connect(t, port), await RawClient.connect(t, port)];
  group.hold();
  const { zxid } = store;
  const { op, record } = setData("/", "");
  for (const client of clients) {
    for (let request = 0; request < 20; request++) client.begin(op, record);
  }
  const counts = (): readonly number[] => [...server.view.clients].map(({ queued }) => queued);
  while (counts().includes(0)) await nextTurn();
  for (let turn = 0; turn < 20; turn++) await nextTurn();
  const [waiting = 0, others = 0] = counts();
  assert.ok(waiting + others <= 6, `${waiting} and ${others}`);
  group.release();
  for (const client of clients) for (let reply = 0; reply < 20; reply++) await client.reply();
  assert.equal(store.zxid, zxid + 40);
});

test("a local session is upgraded by its first ephemeral node, if the settings allow it", async (t) => {
  for (const localSessions of ["on", "upgraded"] as const) {
    const { port, store, server } = await serve(t, { localSessions });
    const client = await RawClient.connect(t, port);
    assert.deepEqual([store.sessions.size, server.view.localSessions], [0, 1]);
    assert.equal((await client.request(create("/a").op, create("/a").record)).code, Code.ok);
    const resumed = await resume(t, port, client);
    assert.equal(resumed.session, client.session);
    await client.closed;
    const ephemeral = multi(create("/b"), create("/e", { flags: 1 }));
    resumed.begin(ephemeral.op, ephemeral.record);
    resumed.begin(Read.exists, unwatched("/e"));
    const isUpgraded = localSessions === "upgraded";
    const [created, found] = [await resumed.reply(), await resumed.reply()];
    assert.equal(created.code, isUpgraded ? Code.ok : Code.ephemeralOnLocalSession);
    assert.equal(found.code, isUpgraded ? Code.ok : Code.noNode);
    assert.deepEqual([store.sessions.size, server.view.localSessions], isUpgraded ? [1, 0] : [0, 1]);
    assert.equal((await resumed.request(CLOSE, new Uint8Array(0))).code, Code.ok);
    await resumed.closed;
    assert.equal(store.tree.find("/e"), undefined);
    assert.deepEqual([store.sessions.size, server.view.localSessions], [0, 0]);
  }
});

test("a multi reports a container and a node with a time to live as results of create2", async (t) => {
  const { port } = await serve(t);
  const client = await RawClient.connect(t, port);
  for (const part of [
    { ...create("/container", { flags: 4 }), op: Op.createContainer },
    create("/brief", { flags: 5, ttlMs: 60_000 }),
  ]) {
    const { body } = await client.request(Op.multi, multi(part).record);
    assert.equal(readMultiHeader(body), Op.create2);
  }
});
