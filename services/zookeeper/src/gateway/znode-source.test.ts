import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import type { Socket } from "node:net";
import { test, type TestContext } from "node:test";

import { isRefused, PAGE, type Refused } from "@quorate/service";
import type { Listing } from "@quorate/service/view-responses";

import { EPHEMERAL, SEQUENTIAL } from "../client/requests.ts";
import { Permission } from "../state/acl.ts";
import { NodeTable } from "../state/node-table.ts";
import { create, multi, remove, setData, TestClient } from "../state/requests.fixture.ts";
import type { ServerSettings } from "./server-settings.ts";
import { serve } from "./server.fixture.ts";
import { hex } from "../state/session-id.ts";

const flags = EPHEMERAL | SEQUENTIAL;
const ANN = `ann:${createHash("sha1").update("ann:a b").digest("base64")}`;
const OF_ANN = [{ permissions: Permission.all, scheme: "digest", id: ANN }];

function granted<T>(result: T | Refused): T {
  assert.ok(!isRefused(result), JSON.stringify(result));
  return result;
}

function codeOf(result: unknown): string {
  return isRefused(result) ? result.code : "granted";
}

async function open(t: TestContext, settings: Partial<ServerSettings> = {}) {
  const { server, store } = await serve(t, settings);
  const source = server.znodes;
  // A fake socket is enough, because without TLS only its address is read.
  const socket = { remoteAddress: "10.0.0.1" } as Socket;
  const readerOf = (authorization?: string) => source.readerOf({ socket, headers: { authorization } });
  const locks = (authorization?: string): readonly string[] =>
    source.locks(granted(readerOf(authorization)), { filter: "", from: 0 }).locks.map((lock) => {
      const lists = [lock.holders, lock.waiters].map((all) => all.map((each) => each.name || each.owner).join(" "));
      return [lock.name, lock.mode, ...lists].join(", ");
    });
  const client = new TestClient(store);
  client.identities = [{ scheme: "digest", id: ANN }];
  return { server, source, readerOf, locks, client };
}

test("the locks of our client, Curator, kazoo and ZooKeeper's recipes have holders and waiters", async (t) => {
  const { locks, client } = await open(t);
  client.do(create("/job"));
  const exclusive = "lock-4f-lock- _c_4f-lock- _c_4f-latch- _c_4f-__WRIT__ 4f__lock__ lock- write- 4f-n_";
  const shared = "shared-4f-lock- _c_4f-__READ__ 4f__rlock__ read-";
  for (const name of `${exclusive} ${shared}`.split(" ")) {
    const [first, second] = [new TestClient(client.store), new TestClient(client.store)];
    const { path } = first.do(create(`/job/${name}`, { flags, data: "web-1" }));
    second.do(create(`/job/${name}`, { flags }));
    // This `multi` fails, so it must leave the locks unchanged.
    first.do(multi(remove(path!), remove("/missing")));
    const other = `session ${hex(second.session)}`;
    const isShared = shared.split(" ").includes(name);
    assert.deepEqual(locks(), [isShared ? `/job, shared, web-1 ${other}, ` : `/job, exclusive, web-1, ${other}`]);
    first.close();
    assert.deepEqual(locks(), [`/job, ${isShared ? "shared" : "exclusive"}, ${other}, `]);
    second.close();
  }
  client.do(create("/job/member-", { flags }));
  client.do(create("/job/lock-", { flags: SEQUENTIAL }));
  assert.deepEqual(locks(), []);
});

test("listing children needs the parent's ACL, and reading a child needs the child's own", async (t) => {
  const { source, readerOf, locks, client } = await open(t);
  client.do(create("/open"));
  client.do(create("/open/lock-", { flags, acl: OF_ANN, data: "web-1" }));
  client.do(create("/closed", { acl: OF_ANN }));
  client.do(create("/closed/lock-", { flags, data: "web-2" }));
  // These nodes have open ACLs, but they are below `/closed`, which only ann can list.
  client.do(create("/closed/a"));
  client.do(create("/closed/a/b"));
  client.do(create("/closed/a/b/lock-", { flags, data: "web-3" }));
  const path = "/open/lock-0000000000";
  for (const login of [undefined, "digest ann:wrong"]) {
    const reader = granted(readerOf(login));
    assert.deepEqual(granted(source.list(reader, "/open", "")).entries, [{ path }]);
    const results = [source.list(reader, "/closed", ""), source.details(reader, path), source.value(reader, path)];
    assert.deepEqual(results.map(codeOf), ["permission", "permission", "permission"]);
    assert.deepEqual(locks(login), ["/open, exclusive, lock-0000000000, "]);
  }
  assert.deepEqual(locks("digest ann:a b"), [
    "/closed, exclusive, web-2, ",
    "/closed/a/b, exclusive, web-3, ",
    "/open, exclusive, web-1, ",
  ]);
});

test("a client has the identities of its address and its login, and needs a required one", async (t) => {
  const settings = { users: new Map([["bob", "b:c"]]), requiredSchemes: new Set(["sasl"]) };
  const { source, readerOf, client } = await open(t, settings);
  for (const login of [undefined, "digest ann:a b", "sasl bob:b", "sasl eve:", "sasl", "super :"]) {
    assert.equal(codeOf(readerOf(login)), "login", login);
  }
  const reader = granted(readerOf("sasl bob:b:c"));
  const codes = ["sasl bob", "sasl eve", "ip 10.0.0.0/8", "ip 127.0.0.1"].map((identity, at) => {
    const [scheme = "", id = ""] = identity.split(" ");
    client.do(create(`/${at}`, { acl: [{ permissions: Permission.read, scheme, id }, ...OF_ANN] }));
    return codeOf(source.value(reader, `/${at}`));
  });
  assert.deepEqual(codes, ["granted", "permission", "granted", "permission"]);
  assert.equal(granted(source.details(reader, "/0")).fields["ACL"], "sasl:bob:r\ndigest:ann:x:cdrwa");
});

test("a watch has the changes of the nodes that its client may read, and leaves nothing behind", async (t) => {
  const { server, source, readerOf, client } = await open(t);
  const reader = granted(readerOf());
  const watch = granted(source.watch(reader, "/app"));
  const taken = async () => {
    await server.whenFinished();
    const { changes, isIncomplete } = watch.take(reader);
    return [isIncomplete, ...changes.map(({ type, path, value }) => `${type} ${path} ${value?.text}`)];
  };
  client.do(create("/app", { data: "old" }));
  client.do(setData("/app", "new"));
  client.do(create("/app/secret", { acl: OF_ANN }));
  client.do(create("/other"));
  assert.deepEqual(await taken(), [false, "created /app undefined", "changed /app new"]);
  for (let i = 0; i <= PAGE; i++) client.do(setData("/app", ""));
  const [isIncomplete, ...changes] = await taken();
  assert.deepEqual([isIncomplete, changes.length], [true, PAGE]);
  watch.close!();
  assert.ok(server.view.watches.isEmpty);
});

test("paging lists each child once, and above a thousand children the cost of a page stays constant", async (t) => {
  const { source, readerOf, client } = await open(t);
  const reader = granted(readerOf());
  const [, few, many] = [120, 1001, 10_000].map((count) => {
    const path = `/${count}`;
    client.do(create(path));
    for (let i = 0; i < count; i++) client.do(create(`${path}/${i}`));
    const paths: string[] = [];
    for (let from: string | undefined = ""; from !== undefined;) {
      const { entries, next }: Listing = granted(source.list(reader, path, from));
      paths.push(...entries.map((entry) => entry.path));
      from = next;
    }
    assert.deepEqual([paths.length, new Set(paths).size], [count, count]);
    if (count === 120) assert.deepEqual(paths, paths.toSorted());
    const spy = t.mock.method(NodeTable.prototype, "int");
    source.list(reader, path, "500");
    const calls = spy.mock.callCount();
    spy.mock.restore();
    return calls;
  });
  assert.equal(many, few);
  client.do(remove("/1001/500"));
  client.do(create("/1001/a"));
  client.do(create("/1001/a/b"));
  for (const from of ["500", "a/b"]) assert.equal(codeOf(source.list(reader, "/1001", from)), "pageGone");
});
