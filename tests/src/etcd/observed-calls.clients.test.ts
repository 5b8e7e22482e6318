/** Responses that clients rely on, in a cluster without faults: see docs/guides/etcd.md. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { KeyvEtcd } from "@keyv/etcd";
import { withCluster } from "@quorate/testkit/cluster";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { run } from "@quorate/testkit/programs";
import { until, within } from "@quorate/testkit/wait";
import { Etcd3, type IWatchResponse } from "etcd3";
import { Keyv } from "keyv";

/** Use Debian's Python, which has the client package. Another Python on the PATH may not. */
const PYTHON = "/usr/bin/python3";

/** Returns the id of a new lease, in hexadecimal. */
async function grant(etcdctl: Etcdctl, seconds: number): Promise<string> {
  const granted = await etcdctl.do(["lease", "grant", String(seconds)]);
  return /lease (\w+) granted/.exec(granted)?.[1] ?? assert.fail(granted);
}

/**
 * Calls etcd's Lock service through the JSON gateway. Client libraries would not exercise it, because they implement
 * their own locks.
 */
async function lock(endpoint: string, name: string, lease: string): Promise<string> {
  const body = JSON.stringify({ name: btoa(name), lease: String(BigInt(`0x${lease}`)) });
  const response = await fetch(`http://${endpoint}/v3/lock/lock`, { method: "POST", body });
  return response.text();
}

async function countsOperations(endpoint: string): Promise<void> {
  const etcdctl = new Etcdctl(endpoint);
  await etcdctl.do(["put", "counted", "1"]);
  const text = await (await fetch(`http://${endpoint}/metrics`)).text();
  const totals = ["put", "delete", "txn", "range"].map((kind) => {
    return new RegExp(`^etcd_mvcc_${kind}_total (\\d+)$`, "m").exec(text)?.[1];
  });
  assert.deepEqual(totals, ["1", "0", "0", "0"]);
}

async function refusesWatch(endpoint: string): Promise<void> {
  const client = new Etcd3({ hosts: `http://${endpoint}` });
  // Use a raw watch stream, because the library's watchers hide the fields of a refusal.
  const stream = await client.watchClient.watch();
  try {
    const responses: IWatchResponse[] = [];
    stream.on("data", (response) => responses.push(response));
    stream.on("error", () => {});
    stream.write({ create_request: { key: Buffer.from("z"), range_end: Buffer.from("a") } });
    stream.write({ create_request: { key: Buffer.from("watched") } });
    await until("both requests are answered", () => responses.length === 2);
    await client.put("watched").value("1");
    await until("the event arrives", () => responses.length === 3);
    assert.deepEqual(
      responses.map((each) => [each.watch_id, each.created, each.canceled, each.events.length]),
      [
        ["-1", true, true, 0],
        ["0", true, false, 0],
        ["0", false, false, 1],
      ],
    );
  } finally {
    stream.cancel();
    client.close();
  }
}

async function refusesExpiredLock(endpoint: string): Promise<void> {
  const etcdctl = new Etcdctl(endpoint);
  const holder = etcdctl.talk("lock", "nightly");
  await holder.prints(/^nightly\/\w+$/m);
  const lease = await grant(etcdctl, 5);
  const renewing = etcdctl.talk("lease", "keep-alive", lease);
  const waiting = lock(endpoint, "nightly", lease);
  const queued = async (): Promise<number | undefined> => {
    return (await etcdctl.json("get", "nightly/", "--prefix")).count;
  };
  await until("the second client waits", async () => (await queued()) === 2);
  renewing.kill();
  await until("its lease has expired", async () => (await queued()) === 1);
  await holder.interrupt();
  assert.match(await within("the call ends", waiting), /mutex: session is expired/);
}

async function roundsDown(endpoint: string): Promise<void> {
  const etcdctl = new Etcdctl(endpoint);
  const beganMs = performance.now();
  const text = await etcdctl.do(["lease", "timetolive", await grant(etcdctl, 4000)]);
  const passed = (performance.now() - beganMs) / 1000;
  const remaining = Number(/remaining\((\d+)s\)/.exec(text)?.[1]);
  assert.ok(remaining < 4000 && remaining >= Math.floor(4000 - passed), text);
}

async function locksByClient(endpoint: string): Promise<void> {
  const etcdctl = new Etcdctl(endpoint);
  const holder = etcdctl.talk("lock", "jobs");
  await holder.prints(/^jobs\/\w+$/m);
  const client = new Etcd3({ hosts: `http://${endpoint}` });
  try {
    const held = await client.lock("jobs").acquire();
    const script = `import etcd3, sys; print(etcd3.client(*sys.argv[1:]).lock("jobs").acquire(timeout=0))`;
    const { stdout, stderr } = await run(PYTHON, ["-c", script, ...endpoint.split(":")]);
    assert.equal(stdout, "True\n", stderr);
    await held.release();
  } finally {
    client.close();
  }
  let response: string | undefined;
  const waiting = lock(endpoint, "jobs", await grant(etcdctl, 4000));
  void waiting.then((text) => (response = text));
  await until("the Lock service waits for etcdctl", async () => {
    return (await etcdctl.json("get", "jobs/", "--prefix")).count === 2;
  });
  await etcdctl.do(["put", "later", "1"]);
  assert.equal(response, undefined);
  await holder.interrupt();
  assert.match(await within("the call ends", waiting), /"key":/);
}

async function storesForKeyv(endpoint: string): Promise<void> {
  const keyv = new Keyv(new KeyvEtcd(`etcd://${endpoint}`));
  const errors: unknown[] = [];
  keyv.on("error", (error) => errors.push(error));
  try {
    assert.equal(await keyv.set("pens", { count: 3 }), true);
    assert.deepEqual(await keyv.get("pens"), { count: 3 });
    assert.equal(await keyv.delete("pens"), true);
    assert.equal(await keyv.get("pens"), undefined);
    assert.deepEqual(errors, []);
  } finally {
    await keyv.disconnect();
  }
}

test("clients of three members", { concurrency: true }, (t) =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const endpoint = cluster.etcd(cluster.others(await cluster.leader())[0]!);
    const check = (title: string, body: (endpoint: string) => Promise<void>): Promise<void> => {
      return t.test(title, () => body(endpoint));
    };
    await check("the metrics count a put of etcdctl", countsOperations);
    // These checks use different keys, so they can run concurrently while the first one waits for its lease to expire.
    await Promise.all([
      check("a client gets no lock after its lease has expired", refusesExpiredLock),
      check("a refused watch has the id -1, and its stream stays usable", refusesWatch),
      check("the remaining time of a lease is rounded down", roundsDown),
      check("a lock of etcdctl excludes the Lock service, but not Node and Python", locksByClient),
      check("Keyv starts without an error, and stores values", storesForKeyv),
    ]);
  }),
);
