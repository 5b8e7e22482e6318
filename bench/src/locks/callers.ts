/**
 * The process in which the benchmarks of client libraries make their calls: `node callers.js LIBRARY PROJECT ADDRESSES
 * [spread]`. It loads its library from the project's `node_modules`, as an application would, and runs one load for
 * each message from its parent.
 *
 * With `spread`, each member has one client, and a caller goes to the next member with each call. All members then get
 * the same share of the calls, even from a lone caller, so the result does not depend on which of them leads.
 */

import { createRequire } from "node:module";
import path from "node:path";

export interface Load {
  readonly call: "lock" | "put" | "get";
  readonly callers: number;
  /** The lock or the key that all callers use. By default, each has one of its own. */
  readonly name?: string;
  readonly ms: number;
}

export interface Measured {
  readonly calls: number;
  readonly perSecond: number;
  /** The duration of the longest call, which shows whether a caller was starved. */
  readonly longestMs: number;
  /** This process's CPU time for each call, in microseconds. */
  readonly clientUs: number;
}

type Client = Readonly<Partial<Record<Load["call"], (name: string) => Promise<unknown>>>>;

/** The callers share this many clients, as if they ran in as many instances of an application. */
const CLIENTS = 4;

const [library = "", project = "", allAddresses = "", mode] = process.argv.slice(2);
const IS_SPREAD = mode === "spread";
const load = createRequire(path.join(project, "package.json"));
const nothing = async (): Promise<void> => {};

function quorate(addresses: string): Client {
  const q = load("quorate").connect(addresses);
  return { lock: (name) => q.lock(name, nothing), put: (key) => q.put(key, "value"), get: (key) => q.get(key) };
}

function etcd3(addresses: string): Client {
  const { Etcd3, EtcdLockFailedError } = load("etcd3");
  const client = new Etcd3({ hosts: addresses.split(",") });
  // The package's lock has no queue, and throws if it is taken. Its callers therefore try again until they have it.
  const lock = async (name: string): Promise<void> => {
    for (;;) {
      try {
        return await client.lock(name).do(nothing);
      } catch (error) {
        if (!(error instanceof EtcdLockFailedError)) throw error;
      }
    }
  };
  return { lock, put: (key) => client.put(key).value("value").exec(), get: (key) => client.get(key).string() };
}

function chubby(addresses: string): Client {
  const cell = new (load("quorate/chubby").Chubby)({ endpoints: addresses.split(",") });
  return { lock: async (name) => (await cell.lock(`/locks/${name}`)).release() };
}

function redlock(): Client {
  const [Redis, { default: Redlock }] = [load("ioredis"), load("redlock")];
  // A client of Redlock talks to all servers, so there is nothing to spread.
  const servers = allAddresses.split(",").map((address) => new Redis(address));
  // By default Redlock gives up after ten retries. Here it waits until it has the lock, as the other libraries do.
  const locks = new Redlock(servers, { retryCount: -1 });
  return { lock: (name) => locks.using([name], 10_000, nothing), put: (key) => servers[0].set(key, "value") };
}

function verrou(addresses: string): Client {
  const connection = load("knex")({ client: "pg", connection: addresses });
  const locks = new (load("@verrou/core").LockFactory)(
    load("@verrou/core/drivers/knex").knexStore({ connection }).factory(),
  );
  return { lock: (name) => locks.createLock(name, 10_000).run(nothing) };
}

const LIBRARIES: Readonly<Record<string, (addresses: string) => Client>> = { quorate, etcd3, chubby, redlock, verrou };
const targets = IS_SPREAD ? allAddresses.split(",") : Array.from({ length: CLIENTS }, () => allAddresses);
const clients = targets.map(LIBRARIES[library]!);

async function measure({ call, callers, name, ms }: Load): Promise<Measured> {
  let [calls, callsInTime, longestMs] = [0, 0, 0];
  const [startMs, before] = [performance.now(), process.cpuUsage()];
  const repeat = async (_: unknown, caller: number): Promise<void> => {
    // A get reads the key that the same caller's put has written.
    const target = name ?? `${call === "lock" ? "lock" : "key"}-${caller}`;
    let turn = caller;
    for (let calledMs = startMs; calledMs - startMs < ms; calledMs = performance.now()) {
      await clients[turn % clients.length]![call]!(target);
      if (IS_SPREAD) turn++;
      longestMs = Math.max(longestMs, performance.now() - calledMs);
      calls++;
      if (performance.now() - startMs < ms) callsInTime++;
    }
  };
  await Promise.all(Array.from({ length: callers }, repeat));
  const { user, system } = process.cpuUsage(before);
  // The rate leaves out the time after the round's end. Redlock's and verrou's last callers spend that time asleep
  // between two attempts, which would make those libraries look slower in a short round than they are.
  return { calls, perSecond: (1000 * callsInTime) / ms, longestMs, clientUs: (user + system) / calls };
}

process.on("message", (given: Load) => void measure(given).then((measured) => process.send!(measured)));
process.on("disconnect", () => process.exit());
