import assert from "node:assert/strict";
import { test } from "node:test";

import { OPEN_ACL, Permission } from "./acl.ts";
import { encodeServerCommand } from "./commands.ts";
import { Code } from "./errors.ts";
import { Int } from "./node-table.ts";
import { check, create, multi, remove, setAcl, setData, TestClient } from "./requests.fixture.ts";

const CONTAINER = 4;
const EPHEMERAL = 1;
const SEQUENTIAL = 2;

test("a created node has the zxid and time of its creation, and changes its parent's counters", () => {
  const client = new TestClient();
  const { zxid, stat } = client.do(create("/a", { data: "12345" }));
  assert.deepEqual(stat, {
    czxid: zxid,
    mzxid: zxid,
    ctime: 1000,
    mtime: 1000,
    version: 0,
    cversion: 0,
    aversion: 0,
    ephemeralOwner: 0,
    dataLength: 5,
    numChildren: 0,
    pzxid: zxid,
  });
  client.do(create("/a/b"));
  const { zxid: removal } = client.do(remove("/a/b"));
  const parent = client.stat("/a")!;
  assert.deepEqual([parent.cversion, parent.numChildren, parent.pzxid], [2, 0, removal]);
});

test("sequence numbers count creations in the parent, not deletions or failures", () => {
  const client = new TestClient();
  client.do(create("/q"));
  client.do(create("/q/other"));
  const first = client.do(create("/q/n-", { flags: SEQUENTIAL }));
  assert.equal(first.path, "/q/n-0000000001");
  client.do(create("/q/other"));
  client.do(remove("/q/n-0000000001"));
  assert.equal(client.do(create("/q/", { flags: SEQUENTIAL })).path, "/q/0000000002");
});

test("requests with several errors get the one that ZooKeeper checks first", () => {
  const client = new TestClient();
  client.do(create("/e", { flags: EPHEMERAL }));
  client.do(create("/open"));
  client.do(create("/open/child"));
  client.do(create("/read", { acl: [{ permissions: Permission.read, scheme: "world", id: "anyone" }] }));
  const codes = [
    client.do(create("/missing//x")),
    client.do(create("/open/..")),
    client.do(create("/open")),
    client.do(create("/e/x")),
    client.do(create("/x", { acl: [] })),
    client.do(create("/x", { flags: 9 })),
    client.do(create("/read/x")),
    client.do(remove("/read/none")),
    client.do(remove("/open", 5)),
    client.do(remove("/open")),
    client.do(remove("/zookeeper")),
    client.do(setData("/open", "x", 3)),
    client.do(setData("/read", "x")),
  ].map(({ code }) => code);
  assert.deepEqual(codes, [
    Code.noNode,
    Code.badArguments,
    Code.nodeExists,
    Code.noChildrenForEphemerals,
    Code.invalidAcl,
    Code.badArguments,
    Code.noAuth,
    Code.noAuth,
    Code.badVersion,
    Code.notEmpty,
    Code.badArguments,
    Code.badVersion,
    Code.noAuth,
  ]);
});

test("a multi that fails has no effect, and reports which operation failed", () => {
  const client = new TestClient();
  client.do(create("/a", { data: "old" }));
  client.do(create("/a/b", { flags: EPHEMERAL }));
  const before = [client.stat("/"), client.stat("/a"), client.stat("/a/b"), client.store.tree.bytes];
  client.store.tree.recordsEvents = true;
  const result = client.do(
    multi(
      setData("/a", "new"),
      remove("/a/b"),
      create("/a/b", { data: "again" }),
      remove("/a/b"),
      remove("/a"),
      create("/c"),
      check("/c", 7),
      create("/d"),
    ),
  );
  const codes = result.parts!.map(({ code }) => code);
  assert.deepEqual(codes, [0, 0, 0, 0, 0, 0, Code.badVersion, Code.runtimeInconsistency]);
  const after = [client.stat("/"), client.stat("/a"), client.stat("/a/b"), client.store.tree.bytes];
  assert.deepEqual(after, before);
  assert.equal(client.data("/a"), "old");
  assert.equal(client.store.tree.find("/c"), undefined);
  assert.deepEqual(client.store.tree.takeEvents(), []);
  assert.deepEqual(client.store.tree.ephemeralsOf(client.session), ["/a/b"]);
});

test("all operations of a successful multi have the same zxid", () => {
  const client = new TestClient();
  const { zxid, parts } = client.do(multi(create("/a"), setData("/a", "x"), create("/a/b")));
  assert.deepEqual(
    parts!.map(({ stat }) => stat!.mzxid),
    [zxid, zxid, zxid],
  );
  assert.equal(client.stat("/a")!.pzxid, zxid);
});

test("the end of a session deletes its ephemeral nodes in one zxid, and rejects later requests", () => {
  const client = new TestClient();
  client.do(create("/e1", { flags: EPHEMERAL }));
  client.do(create("/e2", { flags: EPHEMERAL }));
  client.store.tree.recordsEvents = true;
  const { zxid } = client.close();
  const deleted = client.store.tree.takeEvents().map((event) => [event.path, event.zxid]);
  assert.deepEqual(deleted, [
    ["/e1", zxid],
    ["/e2", zxid],
  ]);
  assert.equal(client.do(create("/x")).code, Code.sessionExpired);
});

test("an expiry does not end a session that was renewed after it was proposed", () => {
  const client = new TestClient();
  const { session: id } = client;
  client.serve({ type: "renew", server: "n1", sessions: [id] });
  client.serve({ type: "expire", sessions: [{ id, renewals: 0 }] });
  assert.equal(client.do(create("/x")).code, Code.ok);
  client.serve({ type: "expire", sessions: [{ id, renewals: 1 }] });
  assert.equal(client.do(create("/y")).code, Code.sessionExpired);
});

test("a session that is resumed elsewhere rejects requests of its earlier connection", () => {
  const client = new TestClient();
  const { session } = client;
  const resume = { type: "resume", session, timeoutMs: 5000, server: "n2" } as const;
  assert.equal(client.serve({ ...resume, password: "wrong" }).code, Code.sessionExpired);
  assert.equal(client.do(create("/x")).code, Code.ok);
  assert.equal(client.serve({ ...resume, password: "p".repeat(16) }).code, Code.ok);
  assert.equal(client.do(create("/y")).code, Code.sessionMoved);
});

test("access control lists grant permissions to digests, networks and the administrator", () => {
  const owner = new TestClient();
  const digest = { scheme: "digest", id: "u:hash" };
  owner.identities = [...owner.identities, digest];
  owner.do(create("/auth", { acl: [{ permissions: Permission.all, scheme: "auth", id: "" }] }));
  const network = { permissions: Permission.write, scheme: "ip", id: "10.0.0.0/8" };
  owner.do(create("/net", { acl: [network] }));
  assert.deepEqual(owner.store.tree.aclAt(owner.store.tree.find("/auth")!), [
    { permissions: Permission.all, ...digest },
  ]);
  const other = new TestClient(owner.store);
  assert.equal(other.do(setData("/auth", "x")).code, Code.noAuth);
  assert.equal(other.do(setData("/net", "x")).code, Code.noAuth);
  other.identities = [{ scheme: "ip", id: "10.1.2.3" }];
  assert.equal(other.do(setData("/net", "x")).code, Code.ok);
  other.identities = [{ scheme: "super", id: "" }];
  assert.equal(other.do(setAcl("/auth", [network])).code, Code.ok);
  assert.equal(other.stat("/auth")!.aversion, 1);
});

test("a network needs a valid number of bits", () => {
  const client = new TestClient();
  const codeOf = (id: string): number => {
    return client.do(create("/a", { acl: [{ permissions: 31, scheme: "ip", id }] })).code;
  };
  for (const id of ["10.0.0.5/", "10.0.0.5/-1", "10.0.0.5/33"]) {
    assert.equal(codeOf(id), Code.invalidAcl);
  }
  assert.equal(codeOf("10.0.0.5/32"), Code.ok);
});

test("empty containers and expired nodes with a time to live are deleted", () => {
  const client = new TestClient();
  client.do(create("/c", { flags: CONTAINER }));
  client.do(create("/c/x"));
  client.do(create("/t", { flags: 5, ttlMs: 500 }));
  const paths = ["/c", "/t", "/none"];
  client.serve({ type: "reap", paths });
  assert.ok(client.stat("/c") && client.stat("/t"));
  client.timeMs += 500;
  client.do(remove("/c/x"));
  client.serve({ type: "reap", paths });
  assert.ok(client.stat("/c") === undefined && client.stat("/t") === undefined);
});

test("quotas count nodes below their path, also in a multi, and are enforced", () => {
  const client = new TestClient();
  client.do(create("/q", { data: "1" }));
  client.do(create("/q/a", { data: "12345" }));
  client.do(create("/zookeeper/quota/q"));
  const limits = "count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=4";
  client.do(create("/zookeeper/quota/q/zookeeper_limits", { data: limits }));
  client.do(create("/zookeeper/quota/q/zookeeper_stats"));
  const counts = (): string | undefined => client.data("/zookeeper/quota/q/zookeeper_stats");
  assert.equal(counts(), "count=2,bytes=6");
  client.do(multi(create("/q/b"), create("/q/c", { data: "12" })));
  client.do(multi(create("/q/d"), remove("/none")));
  assert.equal(counts(), "count=4,bytes=8");
  client.enforcesQuotas = true;
  assert.equal(client.do(create("/q/d")).code, Code.quotaExceeded);
  assert.equal(client.do(setData("/q/a", "12345678")).code, Code.quotaExceeded);
  assert.equal(client.do(setData("/q/a", "1234567")).code, Code.ok);
  client.do(remove("/q/b"));
  assert.equal(counts(), "count=3,bytes=10");
});

test("a quota can be set on a node with more children than a call has arguments", () => {
  const client = new TestClient();
  const { tree } = client.store;
  client.do(create("/many"));
  for (let child = 0; child < 150_000; child++) {
    tree.create(`/many/${child}`, "", OPEN_ACL, undefined, { zxid: 1, timeMs: 0 });
  }
  client.do(create("/zookeeper/quota/many"));
  client.do(create("/zookeeper/quota/many/zookeeper_limits"));
  client.do(create("/zookeeper/quota/many/zookeeper_stats"));
  assert.equal(client.data("/zookeeper/quota/many/zookeeper_stats"), "count=150001,bytes=0");
});

test("each node has the number of its descendants, also after a rollback", () => {
  const client = new TestClient();
  for (const path of ["/a", "/a/b", "/a/b/c", "/a/d"]) client.do(create(path));
  const below = (path: string): number => {
    const { tree } = client.store;
    return tree.nodes.int(tree.find(path)!, Int.below);
  };
  assert.deepEqual([below("/a"), below("/a/b"), below("/a/b/c")], [3, 1, 0]);
  client.do(multi(remove("/a/b/c"), remove("/a/b"), create("/a/e"), remove("/none")));
  assert.deepEqual([below("/a"), below("/a/b"), below("/")], [3, 1, 7]);
  client.do(remove("/a/b/c"));
  assert.deepEqual([below("/a"), below("/a/b")], [2, 0]);
});

test("of two reconfigurations that are based on the same version, only the first is applied", () => {
  const client = new TestClient();
  const version = client.store.configurationVersion;
  const [first, second] = ["server.1=a:1:2", "server.2=b:1:2"].map((config) => {
    return client.serve({ type: "reconfigure", config, version });
  });
  assert.deepEqual([first!.code, second!.code], [Code.ok, Code.badVersion]);
  assert.equal(client.store.configuration, `server.1=a:1:2\nversion=${first!.zxid.toString(16)}`);
  assert.equal(client.store.configurationVersion, first!.zxid);
});

test("a fence ends all sessions, and raises the zxid above that of any number of elections before it", () => {
  const zxidAfter = (floor: number, elections: number): number => {
    const client = new TestClient();
    const { store } = client;
    client.do(create("/owned", { flags: EPHEMERAL }));
    store.apply(store.fenceCommand(floor), { index: 1, timeMs: 0 });
    assert.deepEqual([store.sessions.size, client.stat("/owned")], [0, undefined]);
    const lead = encodeServerCommand({ type: "lead" });
    for (let term = 1; term <= elections; term++) store.apply(lead, { index: 1, timeMs: 0, term });
    return store.zxid;
  };
  assert.deepEqual([zxidAfter(1000, 50), zxidAfter(2000, 0)], [2 ** 51 + 1001, 2 ** 51 + 2001]);
});
