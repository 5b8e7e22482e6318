/**
 * The process in which the benchmark `locks` makes its calls: `node callers.js quorate|redlock PROJECT ADDRESSES`. It loads its library
 * from the project's `node_modules`, as an application would, and runs one load for each message from its parent.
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
  readonly perSecond: number;
  /** This process's CPU time for each call, in microseconds. */
  readonly clientUs: number;
}

type Client = Readonly<Record<Load["call"], (name: string) => Promise<unknown>>>;

/** The callers share this many clients, as if they ran in as many instances of an application. */
const CLIENTS = 4;

const [library, project = "", addresses = ""] = process.argv.slice(2);
const load = createRequire(path.join(project, "package.json"));
const nothing = async (): Promise<void> => {};

function quorate(): Client {
  const q = load("quorate").connect(addresses);
  return { lock: (name) => q.lock(name, nothing), put: (key) => q.put(key, "value") };
}

function redlock(): Client {
  const [Redis, { default: Redlock }] = [load("ioredis"), load("redlock")];
  const servers = addresses.split(",").map((address) => new Redis(address));
  const locks = new Redlock(servers);
  return { lock: (name) => locks.using([name], 10_000, nothing), put: (key) => servers[0].set(key, "value") };
}

const clients = Array.from({ length: CLIENTS }, library === "redlock" ? redlock : quorate);

async function measure({ call, callers, name, ms }: Load): Promise<Measured> {
  let calls = 0;
  const [startMs, before] = [performance.now(), process.cpuUsage()];
  const repeat = async (_: unknown, caller: number): Promise<void> => {
    for (; performance.now() - startMs < ms; calls++)
      await clients[caller % CLIENTS]![call](name ?? `${call}-${caller}`);
  };
  await Promise.all(Array.from({ length: callers }, repeat));
  const { user, system } = process.cpuUsage(before);
  return { perSecond: (1000 * calls) / (performance.now() - startMs), clientUs: (user + system) / calls };
}

process.on("message", (given: Load) => void measure(given).then((measured) => process.send!(measured)));
process.on("disconnect", () => process.exit());
