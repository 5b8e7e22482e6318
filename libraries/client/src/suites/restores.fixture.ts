/**
 * Tests of the client when its server is wiped, is restored from a backup, or starts to require a login. The servers
 * are real processes.
 */

import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { test, type TestContext } from "node:test";

import { Cluster } from "@quorate/testkit/cluster";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import { atEnd } from "@quorate/testkit/cleanup";
import type { Servers } from "@quorate/testkit/servers";
import { until, within } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { connect, type Quorate } from "../index.ts";
import { startProxy } from "./servers.fixture.ts";

/** A single server whose data can be replaced. */
interface Restorable {
  /** The server's address, as {@link connect} takes it. */
  readonly address: string;
  /** Kills the server, passes its data directory to `change`, and starts it again. */
  readonly restart: (change: (dataDir: string) => void) => Promise<void>;
}

type Start = (t: TestContext) => Promise<Restorable>;

export const ourEtcd: Start = async (t) => {
  const cluster = new Cluster({ names: ["n1"], services: "etcd" });
  return restorable(t, cluster, "n1", cluster.etcd("n1"), () => {
    cluster.init("n1");
    return cluster.start("n1");
  });
};

export const realEtcd: Start = (t) => {
  const cluster = new EtcdCluster({});
  return restorable(t, cluster, "n1", cluster.endpoint(), () => {
    cluster.launch("n1");
    return cluster.serving("n1");
  });
};

/** @param apache - The version of Apache ZooKeeper to run. By default, our own server runs. */
export function zooKeeper(apache?: "3.9"): Start {
  return (t) => {
    const server = new Ensemble({ size: 1, ...(apache && { apache }) });
    return restorable(t, server, 1, `zookeeper://${server.servers}`, () => server.start());
  };
}

async function restorable<Name extends string | number>(
  t: TestContext,
  servers: Pick<Servers<Name>, "stop" | "kill" | "dataDir">,
  name: Name,
  address: string,
  start: () => Promise<void>,
): Promise<Restorable> {
  atEnd(t, () => servers.stop());
  await start();
  const restart = async (change: (dataDir: string) => void): Promise<void> => {
    await servers.kill(name);
    change(servers.dataDir(name));
    await start();
  };
  return { address, restart };
}

function clientOf(t: TestContext, address: string, login: object = {}): Quorate {
  const client = connect(address, { timeoutMs: 60_000, ...login });
  atEnd(t, () => client.close());
  return client;
}

function empty(dataDir: string): void {
  rmSync(dataDir, { recursive: true });
}

function copy(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  // Skip socket files, which cannot be copied and belong to the stopped process.
  cpSync(from, to, { recursive: true, filter: (file) => !/\.sock(et)?$/.test(file) });
}

/**
 * Starts using each of the client's higher-level features (the recipes). Returns a function that waits until every one
 * of them has made progress again.
 */
async function startRecipes(q: Quorate): Promise<() => Promise<void>> {
  const dues: number[] = [];
  const failures: unknown[] = [];
  void q.every("tick", 100, ({ due }) => dues.push(due)).catch((error) => failures.push(error));
  await q.register("web", "10.0.0.5:80", { ttlMs: 4000 });
  const web = await q.discover("web");
  return async () => {
    const runs = dues.length;
    await until(
      "the schedule goes on",
      () => dues.length > runs + 1,
      undefined,
      () => failures[0]?.toString(),
    );
    await until(async () => (await q.list({ prefix: "web.instances/" })).length === 1);
    await until(() => web.addresses.join() === "10.0.0.5:80");
    assert.equal(await q.semaphore("pool", 2, () => "ran"), "ran");
  };
}

/** @param server - The server's name, used in the test titles. */
export function testRestores(server: string, start: Start): void {
  test(`${server}: the client goes on after a restore, and after its server was emptied`, async (t) => {
    const { address, restart } = await start(t);
    const q = clientOf(t, address);
    await q.put("limits/rate", "backup");
    await restart((dataDir) => copy(dataDir, `${dataDir}.backup`));
    const limits = await q.live("limits/");
    const recipesWork = await startRecipes(q);
    const daily: number[] = [];
    // The first period of this schedule lasts for thousands of years, so it must run once.
    void q.every("once", 2 ** 48, ({ due }) => daily.push(due));
    const terms: AbortSignal[] = [];
    void q.lead("boss", ({ signal }) => {
      terms.push(signal);
      return new Promise((resolve) => signal.addEventListener("abort", resolve));
    });

    for (const [change, expected] of [
      [(dataDir: string) => copy(`${dataDir}.backup`, dataDir), [["rate", "backup"]]],
      [empty, []],
    ] as const) {
      // Advance the revision far enough that the restored server will not catch up to it by itself.
      await Promise.all(Array.from({ length: 200 }, (_, i) => q.put("limits/rate", String(i))));
      await q.put("limits/lost", "1");
      await until(() => limits.has("lost") && daily.length > 0 && terms.at(-1)?.aborted === false);
      const term = terms.at(-1)!;
      await restart(change);
      await until(() => !limits.has("lost"));
      assert.deepEqual([...limits], expected);
      await until("the leader is deposed and elected again", () => term.aborted && terms.at(-1) !== term);
      await q.put("limits/rate", "new");
      await until(() => limits.get("rate") === "new");
      await until("the job has released its lock", async () => (await q.locks("once")).length === 0);
      await recipesWork();
    }
    assert.deepEqual(daily, [0]);
  });
}

/** Runs the restore tests, plus those that need etcd's watches or its ability to turn authentication on. */
export function testEtcdRestores(server: string, start: Start): void {
  testRestores(server, start);

  test(`${server}: a watch fails on an emptied server, even if that has reached its revision again`, async (t) => {
    const { address, restart } = await start(t);
    const direct = clientOf(t, address);
    const proxy = await startProxy(t, address);
    const q = proxy.client;
    await direct.put("quiet", "old");
    const [quiet, busy] = [await q.watch("quiet"), await q.watch("busy")];
    const [behind, live] = [await direct.watch("other"), await q.live("qui")];
    const revision = await direct.put("busy", "old");
    await busy.next();
    const fail = (watch: AsyncIterator<unknown>) => {
      const expected = { code: "compacted", message: /restored or emptied/ };
      return assert.rejects(within("the watch ends", watch.next()), expected);
    };
    proxy.cut();
    await restart(empty);
    await fail(behind);
    await assert.rejects(direct.watch("busy", { after: revision }), { code: "compacted" });
    await direct.put("quiet", "new");
    assert.equal(await direct.put("busy", "new"), revision);
    proxy.repair("lost");
    await Promise.all([fail(quiet), fail(busy)]);
    await until(() => live.get("et") === "new");
  });

  test(`${server}: the client logs in when authentication is turned on, and goes on when it is off again`, async (t) => {
    const { address } = await start(t);
    const post = async (call: string, body: object, authorization: string = "") => {
      const request = { method: "POST", body: JSON.stringify(body), headers: { authorization } };
      const response = await fetch(`http://${address}/v3/auth/${call}`, request);
      assert.ok(response.ok, call);
      return (await response.json()) as { readonly token: string };
    };
    const root = { name: "root", password: "secret" };
    await post("user/add", root);
    await post("role/add", { name: "root" });
    await post("user/grant", { user: "root", role: "root" });
    const login = { user: "root", password: "secret" };
    // Use three clients, so that each one discovers through a different kind of request that a login is now required.
    const [q, watcher, writer] = [1, 2, 3].map(() => clientOf(t, address, login)) as [Quorate, Quorate, Quorate];
    const anonymous = clientOf(t, address);
    await Promise.all([watcher, writer, anonymous].map((client) => client.get("a")));
    const [recipesWork, live, early] = [await startRecipes(q), await q.live("a"), await q.watch("a")];
    const allWork = async (value: string): Promise<void> => {
      const late = await watcher.watch("a");
      await writer.put("a", value);
      for (const watch of [early, late]) assert.equal((await watch.next()).value?.value, value);
      await until(() => live.get("") === value);
      await recipesWork();
    };
    await post("enable", {});
    await allWork("on");
    await assert.rejects(anonymous.get("a"), { code: "refused", message: /user name is empty/ });
    await post("disable", {}, (await post("authenticate", root)).token);
    await allWork("off");
    await post("enable", {});
    await allWork("on again");
  });
}
