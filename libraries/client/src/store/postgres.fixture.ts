/**
 * Real PostgreSQL servers for the client's tests. The client always logs in as `app`, an ordinary role that owns its
 * database.
 */

import { after, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { atEnd } from "@quorate/testkit/cleanup";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { TcpProxy } from "@quorate/testkit/proxy";
import { until } from "@quorate/testkit/wait";
import { type Speed, Wire } from "@quorate/testkit/wire";
import pg from "pg";

import type { Lock, LockOptions, Quorate } from "../index.ts";
import { type FaultyCluster, type Server, serverAt } from "../suites/servers.fixture.ts";

export interface TestDatabase extends Server {
  readonly server: PostgresServer;
  readonly name: string;
  /** Runs SQL in this database as the superuser, and returns the first value that it selects. */
  readonly sql: (text: string) => Promise<unknown>;
}

/**
 * Killing a process loses no unsynced writes, and syncing all files after a crash can take longer than a call's
 * timeout.
 */
const QUICK = ["fsync=off"];

/** Starts one server for the tests of a file. Each test gets a database of its own. */
export function sharedPostgres(isPooled: boolean = false): (t: TestContext) => Promise<TestDatabase> {
  let starting: ReturnType<typeof start> | undefined;
  let tests = 0;
  after(async () => (await starting)?.stop());
  return async (t) => {
    const { server, host } = await (starting ??= start(isPooled));
    const name = `test${++tests}`;
    const address = withHost(await server.addDatabase(name), host);
    return { ...serverAt(t, address, async () => {}), server, name, sql: (text) => server.sql(text, name) };
  };
}

/**
 * Presents one server as the three nodes that the shared fault suites expect. Each node is a proxy. The crash of any
 * node kills the server, which starts again while most nodes are up. guarantees.clients.test.ts has real standbys.
 */
export async function startPostgresNodes(isPooled: boolean): Promise<FaultyCluster> {
  const { server, host, stop } = await start(isPooled);
  const address = withHost(await server.addDatabase("app"), host);
  const nodes = ["0", "1", "2"];
  const proxies = await Promise.all(nodes.map(() => proxyOf(address)));
  const down = new Set<string>();
  let last = Promise.resolve();
  const restart = (): Promise<void> =>
    (last = last.then(() => server.kill()).then(() => (down.size < 2 ? server.start(QUICK) : undefined)));
  return {
    nodes,
    endpoints: proxies.map((proxy) => withHost(address, proxy.address)),
    leader: async () => "0",
    crash: (name) => (down.add(name), restart()),
    // The pause is longer than the clients' backoff, so that consecutive restarts do not add up to one long outage.
    restart: (name) => (down.delete(name), restart().then(() => pause(2500))),
    cut: async (name) => proxies[Number(name)]!.cut(),
    async freeze(ms) {
      for (const proxy of proxies) proxy.cut();
      await pause(ms);
      for (const proxy of proxies) proxy.repair("late");
    },
    stop: () => Promise.all(proxies.map((proxy) => proxy.close())).then(stop),
  };
}

async function start(isPooled: boolean): Promise<{ server: PostgresServer; host: string; stop: () => Promise<void> }> {
  const server = new PostgresServer();
  await server.start(QUICK);
  const pooler = isPooled ? new PgBouncer(server) : undefined;
  // By default, PgBouncer refuses all logins for 15 s after one has failed, which is longer than a lease lasts.
  await pooler?.start(5, ["server_login_retry = 0"]);
  const stop = async (): Promise<void> => void (await Promise.all([pooler?.remove(), server.remove()]));
  return { server, host: new URL((pooler ?? server).url).host, stop };
}

/** Returns an address with other hosts. */
export function withHost(address: string, ...hosts: readonly string[]): string {
  return address.replace(new URL(address).host, hosts.join(","));
}

function proxyOf(address: string, speed: Speed = {}): Promise<TcpProxy> {
  const { hostname, port } = new URL(address);
  return TcpProxy.open({ host: hostname, port: Number(port) }, Object.assign(new Wire(), { speed }));
}

/** Puts a proxy in front of a database, until the test has ended. */
export async function behindProxy(
  t: TestContext,
  address: string,
  speed?: Speed,
): Promise<Server & { readonly proxy: TcpProxy }> {
  const proxy = await proxyOf(address, speed);
  return { ...serverAt(t, withHost(address, proxy.address), () => proxy.close()), proxy };
}

/** Opens a connection of the application's own. */
export async function session(t: TestContext, address: string): Promise<pg.Client> {
  const client = new pg.Client(address);
  client.on("error", () => {});
  await client.connect();
  atEnd(t, () => client.end());
  return client;
}

export function fence(db: pg.Client, { name, token }: Pick<Lock, "name" | "token">): Promise<unknown> {
  return db.query("SELECT quorate_client.fence($1, $2)", [name, token]);
}

/** Takes a lock, and keeps it until `release` is called or the test has ended, even if its signal aborts. */
export function hold(
  t: TestContext,
  q: Quorate,
  name: string,
  options?: LockOptions,
): Promise<Lock & { release: () => Promise<void> }> {
  return new Promise((resolve, reject) => {
    const work = (lock: Lock): Promise<void> =>
      new Promise((end) => {
        atEnd(t, end);
        resolve({ ...lock, release: () => (end(), call) });
      });
    const call = q.lock(name, work, options);
    call.catch(reject);
  });
}

export async function isFree(q: Quorate, name: string): Promise<boolean> {
  return (await q.tryLock(name, () => {})).isAcquired;
}

export function untilWaiting(q: Quorate, name: string, count: number): Promise<unknown> {
  return until(`${count} wait for ${name}`, async () => (await q.locks(name))[0]?.waiting === count);
}
