/**
 * Tests behaviour that etcd clients rely on and that other etcd-compatible servers often lack. See docs/guides/etcd.md.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";

import { NAMES, withCluster } from "@quorate/testkit/cluster";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { until } from "@quorate/testkit/wait";
import { Etcd3, type Watcher } from "etcd3";

interface Breaking {
  readonly url: string;
  /** How many connections have broken. */
  readonly breaks: () => number;
  readonly close: () => void;
}

/** Starts a proxy to `endpoint` that breaks each of its first `times` connections after `bytes` bytes of responses. */
async function breaking(endpoint: string, bytes: number, times = 1): Promise<Breaking> {
  const [host = "", port] = endpoint.split(":");
  let breaks = 0;
  const sockets = new Set<net.Socket>();
  const server = net.createServer((client) => {
    const node = net.connect(Number(port), host);
    for (const socket of [client, node]) {
      sockets.add(socket);
      socket.on("error", () => {});
      socket.on("close", () => {
        client.destroy();
        node.destroy();
      });
    }
    client.pipe(node);
    let left = bytes;
    node.on("data", (chunk) => {
      client.write(chunk);
      left -= chunk.length;
      if (left > 0 || client.destroyed || breaks === times) return;
      breaks++;
      client.destroy();
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port: own } = server.address() as net.AddressInfo;
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { url: `http://127.0.0.1:${own}`, breaks: () => breaks, close };
}

test("npm etcd3 gets every old change, though its connection breaks between them", () =>
  withCluster({}, async (cluster) => {
    const count = 5000;
    const writer = new Etcd3({ hosts: `http://${cluster.etcd("n1")}` });
    // Write in batches, because Node's HTTP/2 client closes its connection if 5,000 calls wait to be sent.
    for (let first = 0; first < count; first += 1000) {
      await Promise.all(Array.from({ length: 1000 }, (_, i) => writer.put(`old/${first + i}`).value("x")));
    }
    writer.close();
    const proxy = await breaking(cluster.etcd("n1"), 100_000);
    const client = new Etcd3({ hosts: proxy.url });
    const seen = new Set<string>();
    let watcher: Watcher | undefined;
    try {
      watcher = await client.watch().prefix("old/").startRevision("1").create();
      watcher.on("put", ({ key }) => seen.add(key.toString()));
      await until("all changes are seen", () => seen.size === count);
      assert.equal(proxy.breaks(), 1);
    } finally {
      // Cancel the watcher, because it would otherwise keep reconnecting forever.
      await watcher?.cancel();
      client.close();
      proxy.close();
    }
  }));

test("npm etcd3 gets missed changes, though its connection breaks again after the confirmation", () =>
  withCluster({ names: ["n1"], services: "etcd" }, async (cluster) => {
    const proxy = await breaking(cluster.etcd("n1"), 100_000, 2);
    const client = new Etcd3({ hosts: proxy.url });
    const writer = new Etcd3({ hosts: `http://${cluster.etcd("n1")}` });
    const seen: string[] = [];
    let watcher: Watcher | undefined;
    try {
      watcher = await client.watch().prefix("missed/").create();
      watcher.on("connected", () => seen.push("connected"));
      watcher.on("put", ({ key }) => seen.push(key.toString()));
      // This event is so large that the connection breaks both times while it is being delivered.
      await writer.put("missed/large").value("x".repeat(1_000_000));
      await writer.put("missed/small").value("x");
      await until("the connection has broken twice", () => proxy.breaks() === 2);
      await writer.put("missed/last").value("x");
      await until("the last change is seen", () => seen.includes("missed/last"));
      const keys = ["missed/large", "missed/small", "missed/last"];
      assert.deepEqual(seen, ["connected", "connected", ...keys]);
    } finally {
      // Cancel the watcher, because it would otherwise keep reconnecting forever.
      await watcher?.cancel();
      client.close();
      writer.close();
      proxy.close();
    }
  }));

test("etcdctl continues to watch on the stream on which another watch was refused", () =>
  withCluster({}, async (cluster) => {
    const etcdctl = new Etcdctl(cluster.etcd("n1"));
    for (const value of ["1", "2", "3"]) await etcdctl.do(["put", "old", value]);
    await etcdctl.do(["compact", "3"]);
    const watcher = etcdctl.talk("watch", "-i");
    // Keep one valid watch on the stream. etcdctl closes a stream that has no watchers, and would then open a new one.
    watcher.write("watch old --rev=4\n");
    await watcher.prints(/^PUT\nold\n3$/m);
    watcher.write("watch old --rev=1\n");
    await until("the watch is refused", () => /has been compacted/.test(watcher.stderr));
    watcher.write("watch z a\n");
    await until("the empty range is refused", () => /range is empty/.test(watcher.stderr));
    watcher.write("watch new --rev=3\n");
    await etcdctl.do(["put", "new", "seen"]);
    await watcher.prints(/^PUT\nnew\nseen$/m);
    watcher.kill();
  }));

test("a full store accepts deletions, but no transaction that could write, until it is compacted", () =>
  withCluster({ flags: ["--quota-bytes", "8388608", "--auto-compaction-retention", "0"] }, async (cluster) => {
    const etcdctl = new Etcdctl(cluster.etcd("n1"));
    const value = "x".repeat(1_000_000);
    await until("the store is full", async () => {
      return /database space exceeded/.test((await etcdctl.try(["put", "large"], value)).stderr);
    });
    const { kvs } = await etcdctl.json("get", "large", "--keys-only");
    assert.equal(kvs?.[0]?.version, 9, "only the last accepted put exceeds the quota");
    const health = async (): Promise<number> => {
      return (await fetch(`http://${cluster.etcd("n1")}/health`)).status;
    };
    assert.equal(await health(), 503);
    const { stderr } = await etcdctl.try(["endpoint", "health"]);
    assert.match(stderr, /Active Alarm\(s\): NOSPACE/);
    const transaction = "\n\nput small 1\n\ndel large\n\n";
    assert.match((await etcdctl.try(["txn"], transaction)).stderr, /database space exceeded/);
    assert.equal(await etcdctl.do(["del", "large"]), "1\n");
    const { header } = await etcdctl.json("get", "large");
    await etcdctl.do(["compact", String(header.revision)]);
    await until("there is space again", async () => (await health()) === 200);
    await etcdctl.do(["txn"], transaction);
  }));

test("leases have their full time again after a restart of all nodes", () =>
  withCluster({}, async (cluster) => {
    const etcdctl = new Etcdctl(...cluster.endpoints());
    const granted = await etcdctl.do(["lease", "grant", "4000"]);
    const [, lease = ""] = /lease (\w+) granted/.exec(granted) ?? [];
    const remaining = async (): Promise<number> => {
      const text = await etcdctl.do(["lease", "timetolive", lease]);
      return Number(/remaining\((\d+)s\)/.exec(text)?.[1]);
    };
    await until("ten seconds have passed", async () => (await remaining()) <= 3990);
    for (const name of NAMES) await cluster.process(name).killed();
    const restartedMs = performance.now();
    await cluster.start(...NAMES);
    const left = await remaining();
    assert.ok(left + (performance.now() - restartedMs) / 1000 > 3998, String(left));
  }));
