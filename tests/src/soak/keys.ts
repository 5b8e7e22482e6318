/** Workloads on etcd, ZooKeeper and Chubby. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { connect, QuorateError } from "quorate";
import { Chubby } from "quorate/chubby";

import { type Cluster, NAMES } from "@quorate/testkit/cluster";
import { agree } from "../etcd/checks.ts";
import { connect as connectTo } from "../etcd/client.ts";
import { Load } from "../etcd/load.ts";
import { ZooKeeperHistory } from "../zookeeper/history.ts";
import { Clients, patiently, type Round, THINK_MS, type Workload } from "./workload.ts";

const LEASE_S = 2;

const PORTS = { etcd: 2, zookeeper: 3 } as const;

/** The URL with which our client reaches a service on all nodes. */
export function addressOf(cluster: Cluster, service: keyof typeof PORTS): string {
  const nodes = cluster.names.map((name) => `${cluster.hostOf(name)}:${cluster.base(name) + PORTS[service]}`);
  return `${service === "etcd" ? "" : `${service}://`}${nodes.join(",")}`;
}

function save({ directory }: Cluster, name: string, history: readonly unknown[]): void {
  const lines = history.map((each) => `${JSON.stringify(each)}\n`);
  fs.writeFileSync(path.join(directory, `${name}.jsonl`), lines.join(""));
}

/** A workload that checks that etcd is linearizable, keeps acknowledged writes, and has the same data on all nodes. */
export function registers({ cluster, name }: Round): Workload {
  const load = new Load(cluster, { prefix: `${name}/`, thinkMs: THINK_MS });
  load.start();
  return {
    progress: () => load.writes,
    stop: () => load.stop().finally(() => load.judge()),
    verify: () => load.check().then(() => agree(cluster)),
  };
}

/** A member never shows an older revision than it has shown before, not even to a serializable read after a restart. */
export function revisions({ cluster }: Round): Workload {
  const steps = NAMES.map((node) => {
    let shown = 0;
    // The reads use JSON, because a gRPC client waits before it reconnects and would miss the moment after a start.
    const url = `http://${cluster.etcd(node)}/v3/kv/range`;
    const body = JSON.stringify({ key: btoa("any"), serializable: true });
    return async (): Promise<void> => {
      const response = await fetch(url, { method: "POST", body, signal: AbortSignal.timeout(3000) });
      const { header } = (await response.json()) as { header?: { revision: string } };
      if (header === undefined) throw new Error(`${node} does not answer`);
      const revision = Number(header.revision);
      assert.ok(revision >= shown, `${node} shows revision ${revision} after ${shown}`);
      shown = revision;
    };
  });
  return new Clients(steps, THINK_MS / 5);
}

/** A workload that checks that ZooKeeper's writes and synced reads are linearizable. */
export async function znodes(round: Round): Promise<Workload> {
  const { cluster, name } = round;
  const servers = {
    host: cluster.host,
    directory: cluster.directory,
    hostOf: (id: number) => cluster.hostOf(`n${id}`),
    port: (id: number) => cluster.base(`n${id}`) + PORTS.zookeeper,
  };
  const history = new ZooKeeperHistory(round, servers, { suffix: name, thinkMs: THINK_MS });
  await patiently("ZooKeeper creates nodes", () => history.start());
  return { progress: () => history.acknowledged, stop: async () => void (await history.check()) };
}

/** A watch delivers each change once and in order. A write that is reported as never executed has no effect. */
export async function watches({ cluster, name, after }: Round): Promise<Workload> {
  const q = connect(addressOf(cluster, "etcd"));
  after(() => q.close());
  const prefix = `${name}/watched/`;
  const changes = await patiently("a watch begins", () => q.watch({ prefix }));
  const seen: (readonly [key: string, revision: number])[] = [];
  let ended: unknown;
  void (async () => {
    for await (const { key, revision } of changes) seen.push([key, revision]);
  })().catch((error: unknown) => (ended = error));
  const outcomes = new Map<string, number | "never" | "unknown">();
  const write = async (): Promise<void> => {
    const key = `${prefix}${outcomes.size}`;
    outcomes.set(key, await q.put(key, "").catch((error: QuorateError) => error.outcome));
  };
  const clients = new Clients([write]);
  return {
    progress() {
      assert.equal(ended, undefined, `the watch goes on: ${String(ended)}`);
      return seen.length;
    },
    stop: () => clients.stop().finally(() => save(cluster, "watches", [[...outcomes], seen])),
    async verify() {
      const last = await q.put(`${prefix}${outcomes.size}`, "");
      await patiently("the watch reaches the last write", async () => {
        if ((seen.at(-1)?.[1] ?? 0) < last) throw new Error(`it is at ${seen.at(-1)?.[1]}`);
      });
      const written = seen.filter(([key]) => outcomes.has(key));
      const revisions = new Map(written);
      assert.deepEqual(
        written,
        [...revisions].toSorted(([, a], [, b]) => a - b),
        "once, in order",
      );
      for (const [key, outcome] of outcomes) {
        if (outcome !== "unknown") assert.equal(revisions.get(key) ?? "never", outcome, key);
      }
    },
  };
}

/** A workload that checks that an etcd lease does not expire early, and that its keys are deleted together. */
export function leases({ cluster, name, after }: Round): Workload {
  const steps = NAMES.map((node) => {
    const client = connectTo(cluster.etcd(node));
    after(() => client.close());
    let granted = 0;
    let lease: { readonly prefix: string; readonly sinceMs: number } | undefined;
    return async (): Promise<void> => {
      if (lease === undefined) {
        const next = { prefix: `${name}/leased/${node}/${granted++}/`, sinceMs: performance.now() };
        const { ID } = await client.leaseClient.leaseGrant({ TTL: LEASE_S });
        const puts = ["a", "b"].map((key) => client.put(next.prefix + key).lease(ID));
        await client
          .if(next.prefix, "Create", "==", 0)
          .then(...puts)
          .commit();
        lease = next;
      }
      const left = await client.getAll().prefix(lease.prefix).count();
      if (left === 2) return;
      assert.equal(left, 0, `the keys ${lease.prefix} end together`);
      const livedMs = performance.now() - lease.sinceMs;
      assert.ok(livedMs >= LEASE_S * 1000, `the lease of ${lease.prefix} ended after ${livedMs} ms`);
      lease = undefined;
    };
  });
  return new Clients(steps);
}

/** A lock while it is held, with the counter that it protects. */
interface Counting {
  readonly token: number;
  readonly signal: AbortSignal;
  readonly read: () => Promise<string | undefined>;
  readonly write: (value: string) => Promise<unknown>;
}

/** Connects a client, and returns a function that runs some work under the round's lock. */
function lockerOf(service: keyof typeof PORTS | "chubby", { cluster, name, after }: Round) {
  const key = `${name}/counter`;
  const options = () => ({ signal: AbortSignal.timeout(30_000) });
  if (service !== "chubby") {
    const q = connect(addressOf(cluster, service));
    after(() => q.close());
    return (work: (lock: Counting) => Promise<void>) =>
      q.lock(
        `${name}-lock`,
        (lock) => work({ ...lock, read: () => q.get(key), write: (value) => lock.put(key, value) }),
        options(),
      );
  }
  const cell = new Chubby({ endpoints: cluster.names.map((each) => cluster.http(each)) });
  after(() => cell.close());
  return async (work: (lock: Counting) => Promise<void>): Promise<void> => {
    // The counter is the lock's own file.
    await using lock = await cell.lock(`/${key}`, options());
    const read = async () => new TextDecoder().decode((await cell.read(`/${key}`))?.contents);
    const write = async (value: string): Promise<void> => {
      if (!(await cell.writeAsHolder(lock, `/${key}`, value))) throw new QuorateError("lost", "the lock is lost");
    };
    await work({ token: lock.generation, signal: lock.signal, read, write });
  };
}

/**
 * A workload in which two clients increment a counter under a lock. It checks that they never hold the lock together,
 * that fencing tokens increase, and that a former holder's writes are rejected. No number may therefore be written
 * twice.
 */
export function locks(service: keyof typeof PORTS | "chubby"): (round: Round) => Workload {
  return (round) => {
    const { cluster, note } = round;
    const holders = new Set<Counting>();
    const written: { readonly number: number; readonly token: number }[] = [];
    let overlap: readonly number[] | undefined;
    const steps = [0, 1].map(() => {
      const underLock = lockerOf(service, round);
      const increment = async (lock: Counting): Promise<void> => {
        const others = [...holders].filter(({ signal }) => !signal.aborted);
        if (others.length > 0 && !lock.signal.aborted) overlap = [lock.token, others[0]!.token];
        holders.add(lock);
        try {
          const number = Number((await lock.read()) ?? 0) + 1;
          await lock.write(String(number));
          written.push({ number, token: lock.token });
        } finally {
          holders.delete(lock);
        }
      };
      return async (): Promise<void> => {
        await underLock(increment).catch((error: unknown) => {
          if (error instanceof QuorateError && error.code === "lost") note(`${service} lock lost`);
        });
      };
    });
    const clients = new Clients(steps, 2 * THINK_MS);
    return {
      progress: () => written.length,
      async stop() {
        await clients.stop();
        save(cluster, `locks-${service}`, written);
        assert.equal(overlap, undefined, "the lock has one holder at a time");
        const byToken = written.toSorted((a, b) => a.token - b.token);
        byToken.slice(1).forEach((next, at) => {
          const { token, number } = byToken[at]!;
          assert.ok(next.token > token && next.number > number, `the write after token ${token}`);
        });
      },
    };
  };
}
