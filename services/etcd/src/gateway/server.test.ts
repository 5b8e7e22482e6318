import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { METHODS } from "../wire/methods.ts";
import { type EtcdClient, TestCluster } from "./harness.fixture.ts";

let cluster: TestCluster;
let leader: EtcdClient;
let follower: EtcdClient;

before(async () => {
  cluster = await TestCluster.start(["n1", "n2", "n3"]);
  leader = cluster.client(await cluster.leader());
  follower = cluster.client(await cluster.follower());
});

after(() => cluster.close());

function members(client: EtcdClient, linearizable = false) {
  const request = { linearizable };
  return client.call(METHODS.memberList, request);
}

function status(client: EtcdClient) {
  return client.call(METHODS.status, {});
}

test("every member lists all members with the same ids, ordered by id", async () => {
  const list = (await members(leader)).members;
  assert.deepEqual((await members(follower, true)).members, list);
  assert.deepEqual(list.map(({ name }) => name).toSorted(), ["n1", "n2", "n3"]);
  assert.deepEqual(
    list,
    list.toSorted((a, b) => (BigInt(`0x${a.id}`) < BigInt(`0x${b.id}`) ? -1 : 1)),
  );
  for (const { name, clientUrls } of list) assert.deepEqual(clientUrls, [`http://${name}:2379`]);
});

test("status reports the leader and the sizes", async () => {
  await leader.put("s", "v");
  const [ahead, behind] = [await status(leader), await status(follower)];
  assert.equal(ahead.leader, ahead.header!.memberId);
  assert.equal(behind.leader, ahead.leader);
  assert.notEqual(behind.header!.memberId, ahead.header!.memberId);
  assert.equal(ahead.raftTerm, behind.raftTerm);
  assert.ok(ahead.raftAppliedIndex > 0 && ahead.raftIndex >= ahead.raftAppliedIndex);
  assert.ok(ahead.dbSize > 0 && ahead.dbSizeInUse > 0);
  assert.deepEqual(ahead.errors, []);
});

test("members that have applied the same commands have the same hash", async () => {
  await follower.range("s");
  const ask = (client: EtcdClient) => client.call(METHODS.hashKV, {});
  const [one, other] = [await ask(leader), await ask(follower)];
  assert.equal(one.hash, other.hash);
  const future = { revision: 1e9 };
  await assert.rejects(leader.call(METHODS.hashKV, future), {
    code: 11,
    details: "etcdserver: mvcc: required revision is a future revision",
  });
});

test("an alarm that is raised holds on all members until it is disarmed", async () => {
  const [noSpace, corrupt] = [1, 2];
  const memberId = "7f";
  const ask = (client: EtcdClient, action: number, alarm = 0) =>
    client.call(METHODS.alarm, { action, alarm, memberId });
  const refusals = [
    [noSpace, () => follower.put("a", "1"), "mvcc: database space exceeded", "NOSPACE"],
    [corrupt, () => follower.range("a"), "corrupt cluster", "CORRUPT"],
  ] as const;
  for (const [alarm, call, details, name] of refusals) {
    const raised = [{ memberId, alarm }];
    assert.deepEqual((await ask(leader, 1, alarm)).alarms, raised);
    assert.deepEqual((await ask(leader, 1, alarm)).alarms, [], "it was raised before");
    assert.deepEqual((await ask(leader, 0)).alarms, raised);
    assert.deepEqual((await ask(leader, 0, 3 - alarm)).alarms, []);
    await members(follower, true);
    await assert.rejects(call(), { details: `etcdserver: ${details}` });
    const health = await get("/health");
    assert.deepEqual(await health.json(), { health: "false", reason: `ALARM ${name}` });
    assert.equal((await get(`/health?exclude=${name}`)).status, 200);
    assert.match((await status(leader)).errors.join(), new RegExp(`memberID:127 alarm:${name}`));
    assert.deepEqual((await ask(follower, 2, alarm)).alarms, raised);
    assert.deepEqual((await ask(follower, 0)).alarms, []);
    await call();
  }
});

test("Hash covers the whole store, and Downgrade accepts no version", async () => {
  await members(follower, true);
  const hash = (client: EtcdClient) => client.call(METHODS.hash, {});
  assert.equal((await hash(leader)).hash, (await hash(follower)).hash);
  const downgrade = (action: number, version: string) => {
    const request = { action, version };
    return leader.call(METHODS.downgrade, request);
  };
  const cases = [
    [0, "3.4.0", "invalid downgrade target version"],
    [1, "3.4", "invalid downgrade target version"],
    [0, "old", "wrong downgrade target version format"],
    [2, "", "no inflight downgrade job"],
  ] as const;
  for (const [action, version, details] of cases) {
    await assert.rejects(downgrade(action, version), { details: `etcdserver: ${details}` });
  }
});

test("defragmentation succeeds without doing anything", async () => {
  const response = await leader.call(METHODS.defragment, {});
  assert.ok(response.header!.revision > 0);
});

test("only the leader can transfer leadership, and only to a member", async () => {
  const move = (client: EtcdClient, targetId: string) => client.call(METHODS.moveLeader, { targetId });
  const [{ leader: before }, target] = [await status(leader), await status(follower)];
  const targetId = target.header!.memberId;
  await assert.rejects(move(follower, targetId), { code: 9, details: "etcdserver: not leader" });
  for (const unknown of ["99", ""]) {
    await assert.rejects(move(leader, unknown), { code: 9, details: "etcdserver: bad leader transferee" });
  }
  await move(leader, before);
  await move(leader, targetId);
  assert.equal((await status(leader)).leader, targetId);
  await cluster.leader();
  await move(follower, before);
  await cluster.leader();
});

test("a client with a password learns that authentication is off, and continues without", async () => {
  const client = cluster.client(await cluster.leader());
  const request = { name: "root", password: "secret" };
  await assert.rejects(client.call(METHODS.authenticate, request), {
    code: 9,
    details: "etcdserver: authentication is not enabled",
  });
});

function get(path: string, method = "GET") {
  const { host, port } = [...cluster.members.values()][0]!.address;
  return fetch(`http://${host}:${port}${path}`, { method, headers: { connection: "close" } });
}

test("health and version are served over HTTP/1.1", async () => {
  for (const path of ["/health", "/health?exclude=NOSPACE", "/health?serializable=true"]) {
    const health = await get(path);
    assert.equal(health.status, 200);
    assert.deepEqual(await health.json(), { health: "true", reason: "" });
  }
  const version = await get("/version");
  assert.equal(version.headers.get("content-type"), "application/json");
  assert.deepEqual(await version.json(), { etcdserver: "3.7.1", etcdcluster: "3.7.0", storage: "3.7.0" });
  for (const probe of ["/livez", "/readyz", "/readyz/linearizable_read"]) {
    const found = await get(`${probe}?exclude=non_learner`);
    assert.deepEqual([found.status, await found.text()], [200, "ok\n"]);
  }
  const verbose = await get("/readyz?verbose&exclude=data_corruption");
  assert.equal(await verbose.text(), "[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n");
  assert.equal((await get("/readyz/nothing")).status, 404);
  const posted = await get("/health", "POST");
  assert.equal(posted.status, 405);
  assert.equal(posted.headers.get("allow"), "GET");
  const options = await get("/", "OPTIONS");
  assert.equal(options.status, 200);
  const strange = await get("//?%");
  assert.equal(strange.status, 404);
  const metrics = await get("/metrics");
  assert.match(await metrics.text(), /^etcd_server_has_leader 1$/m);
  const unknown = await get("/nope");
  assert.equal(unknown.status, 404);
  assert.equal(await unknown.text(), "404 page not found\n");
});

test("web pages may read health and version, but neither metrics nor keys", async () => {
  const allowed = async (path: string, method: string): Promise<readonly (string | null)[]> => {
    const { headers } = await get(path, method);
    return ["origin", "methods", "headers"].map((name) => headers.get(`access-control-allow-${name}`));
  };
  for (const method of ["GET", "OPTIONS"]) {
    for (const path of ["/health?serializable=true", "/version", "/livez", "/readyz/non_learner"]) {
      const expected = ["*", "POST, GET, OPTIONS, PUT, DELETE", "accept, content-type, authorization"];
      assert.deepEqual(await allowed(path, method), expected, path);
    }
    assert.deepEqual(await allowed("/metrics", method), [null, null, null]);
  }
  for (const method of ["POST", "OPTIONS"]) {
    assert.deepEqual(await allowed("/v3/kv/range", method), [null, null, null]);
  }
});

test("metrics have etcd's names", async () => {
  const member = await cluster.leader();
  const client = cluster.client(member);
  await client.put("counted", "v");
  await assert.rejects(client.put("", "v"));
  const watch = client.watch();
  watch.create("counted");
  await watch.response();
  await new Promise<void>((resolve) => {
    member.node.metrics.roundTripListeners.add(() => resolve(undefined));
  });
  const text = await member.node.metrics.registry.metrics();
  const value = (name: string): number => {
    const line = text.split("\n").find((each) => each.startsWith(`${name} `));
    assert.ok(line, name);
    return Number(line.slice(name.length + 1));
  };
  const put = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"';
  assert.ok(value(`grpc_server_started_total{${put}}`) >= 2);
  assert.ok(value(`grpc_server_handled_total{grpc_code="OK",${put}}`) >= 1);
  assert.ok(value(`grpc_server_handled_total{grpc_code="InvalidArgument",${put}}`) >= 1);
  const started = value(`grpc_server_started_total{${put}}`);
  assert.equal(value(`grpc_server_handling_seconds_bucket{${put},le="+Inf"}`), started);
  assert.ok(value(`grpc_server_handling_seconds_sum{${put}}`) > 0);
  assert.match(text, /^etcd_network_peer_round_trip_time_seconds_count\{To="n\d"\} [1-9]/m);
  const stream = 'grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"';
  assert.equal(value(`grpc_server_started_total{${stream}}`), 1);
  assert.equal(value("etcd_server_has_leader"), 1);
  assert.equal(value("etcd_server_is_leader"), 1);
  assert.equal(value("etcd_server_is_learner"), 0);
  assert.equal(value('etcd_server_version{server_version="3.7.1"}'), 1);
  assert.equal(value('etcd_cluster_version{cluster_version="3.7"}'), 1);
  const { header } = await client.range("counted");
  assert.equal(value(`etcd_server_id{server_id="${header!.memberId}"}`), 1);
  assert.ok(value("etcd_server_leader_changes_seen_total") >= 1);
  assert.ok(value("etcd_mvcc_db_total_size_in_bytes") > 0);
  assert.equal(value("etcd_debugging_mvcc_watcher_total"), 1);
  assert.equal(value("etcd_debugging_mvcc_watch_stream_total"), 1);
  assert.equal(value("etcd_debugging_mvcc_slow_watcher_total"), 0);
  assert.equal(value("etcd_server_proposals_pending"), 0);
  assert.equal(value("etcd_debugging_mvcc_current_revision"), member.store.revision);
  // These are the remaining metrics that etcd's published alerts and dashboard use.
  const series = [
    "etcd_disk_backend_commit_duration_seconds_bucket",
    "etcd_disk_wal_fsync_duration_seconds_bucket",
    "etcd_mvcc_db_total_size_in_use_in_bytes",
    "etcd_network_client_grpc_received_bytes_total",
    "etcd_network_client_grpc_sent_bytes_total",
    "etcd_network_peer_received_bytes_total",
    "etcd_network_peer_sent_bytes_total",
    "etcd_network_peer_sent_failures_total",
    "etcd_server_proposals_applied_total",
    "etcd_server_proposals_committed_total",
    "etcd_server_proposals_failed_total",
    "etcd_server_quota_backend_bytes",
    "process_resident_memory_bytes",
  ];
  for (const name of series) assert.match(text, new RegExp(`^${name}[{ ]`, "m"), name);
  assert.ok(value('etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"}') > 0);
  watch.cancel();
});

test("events are counted, and so are calls by the version of their client, up to a limit", async () => {
  const member = await cluster.leader();
  const client = cluster.client(member);
  const metrics = (): Promise<string> => member.node.metrics.registry.metrics();
  const events = async () => Number(/^etcd_debugging_mvcc_events_total (\d+)$/m.exec(await metrics())?.[1]);
  const earlier = await events();
  const { header } = await client.put("event", "1");
  for (const key of ["other", "event", "event"]) await client.put(key, "2");
  const watch = client.watch({ "client-api-version": "3.6" });
  watch.create("event", { startRevision: header!.revision });
  while ((await watch.response()).events.length === 0);
  watch.cancel();
  assert.equal((await events()) - earlier, 3);

  for (let minor = 0; minor < 50; minor++) await client.range("event", {}, { "client-api-version": `4.${minor}` });
  const text = await metrics();
  assert.match(text, /^etcd_server_client_requests_total\{client_api_version="3.6",type="stream"\} 1$/m);
  assert.match(text, /^etcd_server_client_requests_total\{client_api_version="4.0",type="unary"\} 1$/m);
  assert.doesNotMatch(text, /client_api_version="4.49"/);
});

test("puts, deletions, transactions and ranges are counted as in etcd", async () => {
  const member = await cluster.leader();
  const client = cluster.client(member);
  const totals = async (): Promise<readonly number[]> => {
    const text = await member.node.metrics.registry.metrics();
    return ["put", "delete", "txn", "range"].map((kind) => {
      return Number(new RegExp(`^etcd_mvcc_${kind}_total (\\d+)$`, "m").exec(text)?.[1]);
    });
  };
  const added = async (call: () => Promise<unknown>): Promise<readonly number[]> => {
    const earlier = await totals();
    await call();
    return (await totals()).map((total, at) => total - earlier[at]!);
  };
  assert.deepEqual(await added(() => client.put("m/1", "1")), [1, 0, 0, 0]);
  assert.deepEqual(await added(() => client.range("m/1")), [0, 0, 0, 1]);
  assert.deepEqual(await added(() => client.put("m/1", "2", { prevKv: true })), [1, 0, 1, 1]);
  const txn = {
    compare: [{ key: btoa("m/1"), target: "VALUE", value: btoa("2") }],
    success: [{ request_put: { key: btoa("m/2") } }],
  };
  const { host, port } = member.address;
  const transact = () => fetch(`http://${host}:${port}/v3/kv/txn`, { method: "POST", body: JSON.stringify(txn) });
  assert.deepEqual(await added(transact), [1, 0, 0, 1]);
  assert.deepEqual(await added(() => client.delete("m/", "m0")), [0, 1, 0, 0]);
});

test("a member without a majority is unhealthy, and a closed server removes its metrics", async () => {
  const stays = [...cluster.members.values()][0]!;
  for (const member of cluster.members.values()) if (member !== stays) await cluster.stop(member);
  const health = await get("/health");
  assert.equal(health.status, 503);
  assert.equal(((await health.json()) as { health: string }).health, "false");
  assert.match(await (await get("/metrics")).text(), /^etcd_server_health_failures [1-9]/m);
  assert.equal((await get("/livez")).status, 200);
  while (stays.group.status().leader !== undefined) await delay(10);
  assert.equal((await get("/health?exclude=NOSPACE&serializable=true")).status, 200);
  const ready = await get("/readyz");
  assert.equal(ready.status, 503);
  assert.match(await ready.text(), /^\[-\]linearizable_read failed: etcd /m);
  await cluster.stop(stays);
  const text = await stays.node.metrics.registry.metrics();
  assert.doesNotMatch(text, /^etcd_|^grpc_/m);
});
