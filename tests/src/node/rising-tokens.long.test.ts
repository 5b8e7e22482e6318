/**
 * Clients keep running while `restore`, `recover` and `resume` take their cluster back in time. The nodes are real
 * processes, and no command gets an optional flag.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { connect } from "quorate";
import { Chubby, parseSequencer } from "quorate/chubby";

import { copyDataDirectory } from "@quorate/testkit/cleanup";
import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until, within } from "@quorate/testkit/wait";

import { PASSING } from "./disk.ts";

const OPTIONS = { services: "etcd,zookeeper,chubby", flags: ["--rejoin"] };

async function operate(...args: readonly string[]): Promise<void> {
  const { status, stderr } = await quorate(...args);
  assert.equal(status, 0, stderr);
}

/** Connects one client to each service, on the member `name`. */
async function clientsOf(cluster: Cluster, name: NodeName) {
  const stack = new AsyncDisposableStack();
  const addresses = [cluster.etcd(name), `zookeeper://${cluster.host}:${cluster.base(name) + 3}`];
  const stores = addresses.map((address) => stack.use(connect(address, { timeoutMs: 60_000 })));
  const cell = stack.use(new Chubby({ endpoints: NAMES.map((each) => cluster.http(each)) }));
  const maps = await Promise.all(stores.map((q) => q.live("limits/")));
  const cellValue = async () => new TextDecoder().decode((await cell.read("/rate"))?.contents);
  let highest = [0, 0, 0];

  /** Takes a lock in each service, and checks that its token is above all earlier ones. */
  const lock = async (): Promise<void> => {
    const tokens = await Promise.all(stores.map((q) => q.lock("invoices", ({ token }) => token)));
    const held = await cell.lock("/invoices");
    tokens.push(parseSequencer(held.sequencer)!.generation);
    await held.release();
    const hasRisen = tokens.every((token, at) => Number.isSafeInteger(token) && token > highest[at]!);
    assert.ok(hasRisen, `the tokens ${tokens.join()} follow ${highest.join()}`);
    highest = tokens;
  };
  /** Waits until the live maps and Chubby's cache show this value. */
  const see = (value: string) =>
    until(`the clients see ${value}`, async () => {
      return [...maps.map((map) => map.get("rate")), await cellValue()].every((each) => each === value);
    });
  const write = async (value: string): Promise<void> => {
    for (const q of stores) await q.put("limits/rate", value);
    const file = await cell.open("/rate", { create: "may" });
    await file.write(value);
    await file.close();
    await see(value);
  };

  /** Makes writes and takes locks, runs `goBack` to lose them, and checks what the clients get afterwards. */
  const lose = async (goBack: () => Promise<void>): Promise<void> => {
    await write("lost");
    for (let i = 0; i < 10; i++) await lock();
    // Only etcd has a history to watch.
    const watch = await stores[0]!.watch("limits/rate");
    await Promise.all([goBack(), assert.rejects(within("the watch ends", watch.next()), { code: "compacted" })]);
    await see("kept");
    await lock();
  };
  return { write, lose, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

test("tokens rise and watchers are told after a restore, also after a second one of the same backup", () =>
  withCluster(OPTIONS, async (cluster) => {
    await using clients = await clientsOf(cluster, "n1");
    await clients.write("kept");
    const file = path.join(cluster.directory, "backup");
    await operate("backup", file, "--endpoints", cluster.http("n1"));
    const members = NAMES.map((name) => `${name}=${cluster.peer(name)}`).join();
    const restore = async (): Promise<void> => {
      await cluster.killAll();
      for (const name of NAMES) {
        fs.rmSync(cluster.dataDir(name), { recursive: true });
        await operate("restore", file, "--data-dir", cluster.dataDir(name), "--name", name, "--cluster", members);
      }
      await cluster.start(...NAMES);
    };
    await clients.lose(restore);
    await clients.lose(restore);
  }));

test("tokens rise and watchers are told after a recovery from an old disk", () =>
  withCluster(OPTIONS, async (cluster) => {
    await using clients = await clientsOf(cluster, "n1");
    await clients.write("kept");
    await cluster.caughtUp(...NAMES);
    const old = path.join(cluster.directory, "old");
    await cluster.kill("n1");
    copyDataDirectory(cluster.dataDir("n1"), old);
    await cluster.start("n1");
    await clients.lose(async () => {
      await cluster.killAll();
      copyDataDirectory(old, cluster.dataDir("n1"));
      await operate("recover", "--data-dir", cluster.dataDir("n1"), "--as", "n1");
      await cluster.start("n1");
    });
  }));

test("tokens rise and watchers are told after a resumption", () =>
  withCluster(OPTIONS, async (cluster) => {
    await using clients = await clientsOf(cluster, "n1");
    const snapshot = (name: NodeName): string => path.join(cluster.directory, `snapshot-${name}`);
    for (const name of NAMES) {
      await cluster.kill(name);
      copyDataDirectory(cluster.dataDir(name), snapshot(name));
      await cluster.start(name);
      await clients.write("kept");
      await cluster.caughtUp(...NAMES);
      for (const peer of cluster.others(name)) await until(async () => (await cluster.status(peer)).peers[name]);
    }
    await clients.lose(async () => {
      await cluster.killAll();
      for (const name of NAMES) copyDataDirectory(snapshot(name), cluster.dataDir(name));
      // n1 and n2 must meet n3 before they meet each other, or they might go on without noticing anything.
      for (const name of ["n3", "n2"] as const) cluster.launch(name);
      await until("n2 is quarantined", () => cluster.log("n2").includes("older copy"));
      cluster.launch("n1");
      await until("the cluster resumes", () => operate("resume", "--endpoints", cluster.http("n2")).then(() => true));
      for (const name of ["n1", "n2"] as const) {
        assert.equal(await cluster.process(name).ended(), PASSING);
        cluster.launch(name);
      }
      await cluster.serving(...NAMES);
    });
  }));
