/**
 * Measures stored schedules and `share` with five instances whose PostgreSQL is 10 ms away, beside pg-boss. Both
 * systems get 2,000 schedules that are due together, and each instance may run 100 at once.
 *
 *     npm run bench -w bench -- postgres-schedules
 *
 * It needs `npm run peers -- debian job-queues`. Each round waits for the start of a minute, once for each system.
 */

import { once } from "node:events";
import { createRequire } from "node:module";
import { setTimeout as pause } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { TcpProxy } from "@quorate/testkit/proxy";
import { until } from "@quorate/testkit/wait";
import { Wire } from "@quorate/testkit/wire";
import { connect, type Quorate } from "quorate";

import { OURS, Samples, setting } from "../samples.ts";

const ROUNDS = setting("ROUNDS", 2);
const CONCURRENCY = setting("CONCURRENCY", 100);
const [INSTANCES, SCHEDULES, ITEMS, MINUTE_MS] = [5, 2000, 300, 60_000];
/** A rolling deployment waits this long after it has started or stopped an instance. */
const STEP_MS = 1500;

interface System {
  readonly name: string;
  /** Stores the schedules, and starts the instances. Returns the function that stops them. */
  readonly start: (address: string, cron: string, work: () => void) => Promise<() => Promise<unknown>>;
}

const keysOf = (length: number): string[] => Array.from({ length }, (_, n) => String(n));
const { PgBoss } = createRequire(peerFile("job-queues", "package.json"))("pg-boss");

async function startOurs(address: string, cron: string, work: () => void, count = SCHEDULES) {
  const fleet = keysOf(INSTANCES).map(() => connect(address));
  const [syncs, keys] = [fleet[0]!.schedules("sync"), keysOf(count)];
  while (keys.length > 0) await Promise.all(keys.splice(0, SCHEDULES).map((key) => syncs.set(key, { cron })));
  for (const q of fleet) void q.schedules("sync").run(work, { concurrency: CONCURRENCY });
  return () => Promise.all(fleet.map((q) => q.close()));
}

const SYSTEMS: readonly System[] = [
  { name: OURS, start: startOurs },
  {
    name: "pg-boss",
    async start(address, cron, work) {
      const fleet = keysOf(INSTANCES).map(() => new PgBoss(address).on("error", console.error));
      for (const boss of fleet) await boss.start();
      await fleet[0].createQueue("sync");
      await Promise.all(keysOf(SCHEDULES).map((key) => fleet[0].schedule("sync", cron, {}, { key })));
      for (const boss of fleet)
        await boss.work("sync", { batchSize: CONCURRENCY }, async (jobs: readonly unknown[]) => jobs.forEach(work));
      return () => Promise.all(fleet.map((boss) => boss.stop()));
    },
  },
];

const [server, samples] = [new PostgresServer(), new Samples()];
let databases = 0;

/** Creates a database that is 10 ms away. `requests` counts what its clients have sent, each of which is answered. */
async function distantDatabase() {
  const name = `bench${++databases}`;
  const url = new URL(await server.addDatabase(name));
  const [up, down] = [0, 1].map(() => Object.assign(new Wire(), { speed: { delayMs: 5 } }));
  const proxy = await TcpProxy.open({ host: url.hostname, port: Number(url.port) }, up, down);
  return {
    address: url.href.replace(url.host, proxy.address),
    requests: (): number => up!.writes,
    statements: (): number => server.loggedStatements(`${name} `),
    [Symbol.asyncDispose]: () => proxy.close(),
  };
}

async function measureBurst({ name, start }: System): Promise<void> {
  await using database = await distantDatabase();
  const due = Math.ceil((Date.now() + 20_000) / MINUTE_MS) * MINUTE_MS;
  let [begun, requests, lastAt] = [0, 0, 0];
  const stop = await start(database.address, `${new Date(due).getUTCMinutes()} * * * *`, () => {
    if (++begun === SCHEDULES) [lastAt, requests] = [Date.now(), database.requests()];
  });
  if (Date.now() > due) throw new Error(`${name} has not stored its schedules before they were due`);
  await pause(due - Date.now() - 20);
  const before = database.requests();
  await until(`${name} has begun all runs`, () => lastAt > 0, 5 * MINUTE_MS);
  await stop();
  samples.add(name, "time until 2,000 schedules that are due together have begun", lastAt - due, "ms");
  samples.add(name, "round trips until then", requests - before, "requests");
}

/** Both groups are measured in the same minute, because that is only waiting. */
async function measureIdle(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const counters = new Map<number, () => number>();
  for (const count of [SCHEDULES, 100_000]) {
    const { address, statements } = stack.use(await distantDatabase());
    stack.defer(
      await startOurs(address, "0 4 29 2 *", () => {}, count).then((stop) => async () => void (await stop())),
    );
    counters.set(count, statements);
  }
  await pause(20_000);
  const before = new Map(Array.from(counters, ([count, statements]) => [count, statements()]));
  await pause(MINUTE_MS);
  for (const [count, statements] of counters) {
    const what = `SQL sent in an idle minute with ${count.toLocaleString("en")} schedules`;
    samples.addDetail(OURS, what, statements() - before.get(count)!, "statements");
  }
}

async function measureDeployments(): Promise<void> {
  await using database = await distantDatabase();
  const owners = new Map<string, Quorate>();
  const fleet: Quorate[] = [];
  let moves = 0;
  const start = (): void => {
    const q = connect(database.address);
    fleet.push(q);
    void q.share("streams", keysOf(ITEMS), (item, { signal }) => (moves++, owners.set(item, q), once(signal, "abort")));
  };
  const stop = (): Promise<void> => fleet.shift()!.close();
  const isEven = (): boolean =>
    fleet.every((q) => [...owners.values()].filter((owner) => owner === q).length === ITEMS / INSTANCES);
  keysOf(INSTANCES).forEach(start);
  for (const [first, steps] of [
    ["starts", [start, stop]],
    ["stops", [stop, start]],
  ] as const) {
    await until("the shares are even", isEven, MINUTE_MS);
    moves = 0;
    for (let n = 0; n < 2 * INSTANCES; n++) await Promise.all([steps[n % 2]!(), pause(STEP_MS)]);
    await until("the shares are even again", isEven, MINUTE_MS);
    samples.addDetail(OURS, `moves of ${ITEMS} items in a deployment that first ${first} an instance`, moves, "moves");
  }
  await Promise.all(fleet.map((q) => q.close()));
}

try {
  await server.start(["log_statement=all", "log_parameter_max_length=0", "log_line_prefix=%d ", "max_connections=300"]);
  for (let round = 0; round < ROUNDS; round++) for (const system of SYSTEMS) await measureBurst(system);
  await measureDeployments();
  await measureIdle();
  samples.print("Stored schedules on PostgreSQL");
} finally {
  await server.remove();
}
