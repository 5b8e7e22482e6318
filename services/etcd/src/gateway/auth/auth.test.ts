import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { Status } from "@quorate/grpc";

import { bytesOf } from "../../wire/index.ts";
import { METHODS } from "../../wire/methods.ts";
import { type EtcdClient, TestCluster } from "../harness.fixture.ts";

type Metadata = Readonly<Record<string, string>>;

let cluster: TestCluster;
let leader: EtcdClient;
let follower: EtcdClient;
let root: Metadata = {};
let ann: Metadata = {};

before(async () => {
  cluster = await TestCluster.start(["n1", "n2", "n3"]);
  leader = cluster.client(await cluster.leader());
  follower = cluster.client(await cluster.follower());
  await leader.put("a", "1");
  await leader.put("x", "secret");
  for (const name of ["root", "ann"]) {
    await follower.call(METHODS.userAdd, { name, password: `${name}'s` });
  }
  await leader.call(METHODS.roleAdd, { name: "team" });
  await grantKeys("a", {});
  await grantRole("ann", "team");
  await grantRole("root", "root");
  await leader.call(METHODS.authEnable, {});
  root = await login(leader, "root");
  ann = await login(follower, "ann");
});

after(() => cluster.close());

function grantRole(user: string, role: string) {
  return leader.call(METHODS.userGrantRole, { user, role });
}

/** Lets the role `team` read and write all keys that begin with `prefix`, which must be a single letter. */
function grantKeys(prefix: string, metadata: Metadata) {
  const rangeEnd = bytesOf(String.fromCharCode(prefix.charCodeAt(0) + 1));
  const perm = { permType: 2, key: bytesOf(prefix), rangeEnd };
  const request = { name: "team", perm };
  return leader.call(METHODS.roleGrantPermission, request, metadata);
}

async function login(client: EtcdClient, name: string, password = `${name}'s`): Promise<Metadata> {
  const request = { name, password };
  const { token } = await client.call(METHODS.authenticate, request);
  return { token };
}

function put(client: EtcdClient, key: string, metadata: Metadata) {
  const request = { key: bytesOf(key) };
  return client.call(METHODS.put, request, metadata);
}

function fails(call: Promise<unknown>, code: number, details: string): Promise<void> {
  return assert.rejects(call, { code, details: `etcdserver: ${details}` });
}

const denied = [Status.permissionDenied, "permission denied"] as const;
const anonymous = [Status.invalidArgument, "user name is empty"] as const;

test("a token of one member is valid on all of them, for the keys of its user", async () => {
  for (const client of [leader, follower]) {
    await put(client, "a", ann);
    assert.equal((await client.range("a", {}, ann)).count, 1);
    assert.equal((await client.range("a", { serializable: true }, ann)).count, 1);
    await fails(put(client, "x", ann), ...denied);
    await fails(client.range("x", {}, ann), ...denied);
    await fails(client.range("x", { serializable: true }, ann), ...denied);
    await fails(client.range("a"), ...anonymous);
    await fails(client.put("a", ""), ...anonymous);
    assert.equal((await client.range("x", {}, root)).count, 1);
  }
});

test("wrong passwords and forged tokens are rejected", async () => {
  const wrong = "authentication failed, invalid user ID or password";
  await fails(login(leader, "ann", "root's"), Status.invalidArgument, wrong);
  await fails(login(leader, "stranger", ""), Status.invalidArgument, wrong);
  const [, ...rest] = ann["token"]!.split(".");
  const forged = [Buffer.from("root").toString("base64url"), ...rest].join(".");
  for (const token of [forged, "", "x", "a.b.c.d"]) {
    const call = leader.range("x", {}, { token });
    await fails(call, Status.unauthenticated, "invalid auth token");
  }
});

test("only the role root may administer the cluster", async () => {
  const add = (metadata: Metadata) => {
    const request = { peerUrls: ["http://127.0.0.1:1"] };
    return leader.call(METHODS.memberAdd, request, metadata);
  };
  const hash = (metadata: Metadata) => leader.call(METHODS.hashKV, {}, metadata);
  for (const call of [add, hash]) {
    await fails(call(ann), ...denied);
    await fails(call({}), ...anonymous);
  }
  assert.ok((await hash(root)).hash > 0);
  await fails(grantKeys("x", ann), ...denied);
  const about = (name: string) => follower.call(METHODS.userGet, { name }, ann);
  assert.deepEqual((await about("ann")).roles, ["team"]);
  await fails(about("root"), ...denied);
});

test("a watch needs the permission to read, and ends when the user loses it", async () => {
  const watch = follower.watch(ann);
  watch.create("x");
  const refused = await watch.response();
  assert.deepEqual([refused.created, refused.canceled, refused.watchId], [true, true, -1]);
  const reason = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
  assert.equal(refused.cancelReason, reason);
  await grantKeys("w", root);
  // Do a linearizable read first, so that the follower has applied the new permission.
  await follower.range("w", {}, ann);
  watch.create("w");
  assert.equal((await watch.response()).canceled, false);
  await put(leader, "w", ann);
  assert.deepEqual((await watch.events(1)).length, 1);
  const request = { name: "ann", password: "new" };
  await leader.call(METHODS.userChangePassword, request, root);
  const ended = await watch.response();
  assert.deepEqual([ended.canceled, ended.events.length], [true, 0]);
  assert.match(ended.cancelReason, /invalid auth token/);
  await fails(put(leader, "a", ann), Status.unauthenticated, "invalid auth token");
  ann = await login(leader, "ann", "new");
  await put(follower, "a", ann);
  watch.cancel();
});

test("the JSON gateway accepts the token of its own login", async () => {
  const { host, port } = (await cluster.follower()).address;
  const post = async (path: string, body: object, headers: Record<string, string> = {}) => {
    const url = `http://${host}:${port}/v3/${path}`;
    const response = await fetch(url, { method: "POST", body: JSON.stringify(body), headers });
    return { status: response.status, body: (await response.json()) as Record<string, unknown> };
  };
  const key = Buffer.from("x").toString("base64");
  assert.equal((await post("kv/range", { key })).status, 400);
  const { body } = await post("auth/authenticate", { name: "root", password: "root's" });
  const authorization = String(body["token"]);
  const found = await post("kv/range", { key }, { authorization });
  assert.equal(found.body["count"], "1");
  const listed = await post("auth/user/list", {}, { authorization: `Bearer ${authorization}` });
  assert.deepEqual(listed.body["users"], ["ann", "root"]);
  assert.equal((await post("kv/range", { key }, { authorization: "x" })).status, 401);
});

test("a restarted member knows the users and accepts their tokens", async () => {
  const member = await cluster.follower();
  await cluster.stop(member);
  const client = cluster.client(await cluster.startMember(member.name));
  await cluster.leader();
  assert.equal((await client.range("x", {}, root)).count, 1);
  await fails(client.range("x", {}, ann), ...denied);
  leader = cluster.client(await cluster.leader());
});

test("nothing is checked once authentication is disabled, and old tokens stay invalid", async () => {
  await leader.call(METHODS.authDisable, {}, root);
  assert.equal((await leader.range("x")).count, 1);
  assert.equal((await leader.range("x", {}, { token: "old" })).count, 1);
  const off = [Status.failedPrecondition, "authentication is not enabled"] as const;
  await fails(login(leader, "root"), ...off);
  await leader.call(METHODS.authEnable, {});
  await fails(leader.range("x", {}, root), Status.unauthenticated, "invalid auth token");
  const status = await leader.call(METHODS.authStatus, {});
  assert.equal(status.enabled, true);
});
