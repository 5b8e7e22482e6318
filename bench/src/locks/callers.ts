/**
 * The process in which the benchmarks of locks make their calls: `node callers.js quorate|chubby|redlock|verrou PROJECT
 * ADDRESSES`. It loads its library from the project's `node_modules`, as an application would, and runs one load for
 * each message from its parent.
 */

import { createRequire } from "node:module";
import path from "node:path";

export interface Load {
  readonly call: "lock" | "put";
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

type Client = Readonly<Record<Load["call"], (name: string) => Promise<unknown>>>;

/** The callers share this many clients, as if they ran in as many instances of an application. */
const CLIENTS = 4;

const [library = "", project = "", addresses = ""] = process.argv.slice(2);
const load = createRequire(path.join(project, "package.json"));
const nothing = async (): Promise<void> => {};

function quorate(): Client {
  const q = load("quorate").connect(addresses);
  return { lock: (name) => q.lock(name, nothing), put: (key) => q.put(key, "value") };
}

function chubby(): Client {
  const cell = new (load("quorate/chubby").Chubby)({ endpoints: addresses.split(",") });
  return {
    lock: async (name) => (await cell.lock(`/locks/${name}`)).release(),
    put: () => Promise.reject(new Error("Chubby has no keys")),
  };
}

function redlock(): Client {
  const [Redis, { default: Redlock }] = [load("ioredis"), load("redlock")];
  const servers = addresses.split(",").map((address) => new Redis(address));
  // By default Redlock gives up after ten retries. Here it waits until it has the lock, as the other libraries do.
  const locks = new Redlock(servers, { retryCount: -1 });
  return { lock: (name) => locks.using([name], 10_000, nothing), put: (key) => servers[0].set(key, "value") };
}

function verrou(): Client {
  const connection = load("knex")({ client: "pg", connection: addresses });
  const locks = new (load("@verrou/core").LockFactory)(
    load("@verrou/core/drivers/knex").knexStore({ connection }).factory(),
  );
  return {
    lock: (name) => locks.createLock(name, 10_000).run(nothing),
    put: () => Promise.reject(new Error("verrou has no keys")),
  };
}

const LIBRARIES: Readonly<Record<string, () => Client>> = { quorate, chubby, redlock, verrou };
const clients = Array.from({ length: CLIENTS }, LIBRARIES[library]!);

async function measure({ call, callers, name, ms }: Load): Promise<Measured> {
  let [calls, callsInTime, longestMs] = [0, 0, 0];
  const [startMs, before] = [performance.now(), process.cpuUsage()];
  const repeat = async (_: unknown, caller: number): Promise<void> => {
    for (let calledMs = startMs; calledMs - startMs < ms; calledMs = performance.now()) {
      await clients[caller % CLIENTS]![call](name ?? `${call}-${caller}`);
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
