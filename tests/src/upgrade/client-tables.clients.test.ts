/** The client on the tables that each release has left in PostgreSQL, and beside that release's clients. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { TcpProxy } from "@quorate/testkit/proxy";
import { CURRENT, FIRST_RELEASE, type Release, testOnReleases } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";
import type * as Client from "quorate";
import type { Lock, Quorate, Run } from "quorate";

import { checkLaterVersion, sharedPostgres, SILENT, statementsOf, testVersionRises } from "./tables.fixture.ts";

const newDatabase = sharedPostgres();
const BYTES = Uint8Array.of(0, 255, 39, 92);
/** Long enough that no lock expires by itself, however slow the machine is. */
const LASTING = { ttlMs: 600_000 };
/** A period of which a test sees only one due time. */
const DECADE_MS = 10 * 365 * 86_400_000;
const YEARLY = { cron: "0 4 1 1 *", timeZone: "Europe/Berlin" };
const VERSION = "SELECT quorate_client.version()";

function connect(t: TestContext, release: Release, url: string): Quorate {
  const q = release.load<typeof Client>("quorate").connect(url, { logger: SILENT, timeoutMs: 30_000 });
  atEnd(t, () => q.close({ timeoutMs: 0 }));
  return q;
}

/** Resolves when the work of a call has begun. That work never ends. */
function begin<Held>(call: (work: (held: Held) => Promise<void>) => Promise<unknown>): Promise<Held> {
  return new Promise((begun, fail) => void call((held) => new Promise(() => begun(held))).catch(fail));
}

/**
 * Leaves the tables as those of an instance that was killed while it held locks and ran a job.
 * @returns The highest fencing token, and the due time of the job that has finished.
 */
async function fill(t: TestContext, release: Release, url: string) {
  const { host, hostname, port } = new URL(url);
  const proxy = await TcpProxy.open({ host: hostname, port: Number(port) });
  atEnd(t, () => proxy.close());
  const q = connect(t, release, url.replace(host, proxy.address));
  await Promise.all([q.put("flags/größe", "on"), q.put("bytes", BYTES), q.put("deleted", "")]);
  await q.delete("deleted");
  await (await q.lease(LASTING)).put("leased", "web-1");
  await q.lock("invoices", (lock) => lock.put("invoiced", "7"));
  const other = connect(t, release, url);
  const finished = await new Promise<Run>((ran) => void other.every("finished", DECADE_MS, ran, { value: "web-2" }));
  const recordOf = (name: string) =>
    q.get(release === CURRENT ? `__quorate/jobs/v1/runs/${name}` : `${name}.schedule/last-run`);
  await until(async () => (await recordOf("finished"))?.includes('"state":"ended"'));
  await other.close();
  void q.every("yearly", YEARLY, () => {});
  await until(() => recordOf("yearly"));
  await until(async () => (await q.locks("yearly")).length === 0);
  const held = await Promise.all([
    begin<Lock>((work) => q.lock("held", work, { ...LASTING, value: "web-1" })),
    begin<Lock>((work) => q.semaphore("pool", 3, work, LASTING)),
    begin<Run>((work) => q.every("killed", DECADE_MS, work, { ...LASTING, value: "web-1" })),
  ]);
  // A client that is cut off releases nothing when it closes.
  proxy.cut();
  await q.close({ timeoutMs: 0 });
  return { lastToken: Math.max(...held.map(({ token }) => token)), due: finished.due };
}

testOnReleases("keys, leases, locks and jobs survive, and the tables' owner upgrades them", async (release, t) => {
  const { url, sql } = await newDatabase();
  const { lastToken, due } = await fill(t, release, url);
  const q = connect(t, CURRENT, url);
  const [bytes] = await q.list("bytes");
  assert.deepEqual(
    [await q.get("flags/größe"), await q.get("deleted"), await q.get("invoiced"), [...bytes!.bytes]],
    ["on", undefined, "7", [...BYTES]],
  );
  assert.match(
    statementsOf(CURRENT, "client", url)[0]!,
    new RegExp(`"client", version ${String(await sql(VERSION))}\\.`),
  );
  const changes = await q.watch("flags/größe");
  assert.ok((await q.put("flags/größe", "off")) > bytes!.revision);
  assert.equal((await changes.next()).value.value, "off");

  assert.deepEqual([await q.get("leased"), (await q.tryLock("held", () => {})).isAcquired], ["web-1", false]);
  await sql("UPDATE quorate_client.leases SET expires = now() - interval '1 hour'");
  assert.equal(await q.get("leased"), undefined);
  for (const name of ["invoices", "held", "pool"]) {
    await q.lock(name, async ({ token }) => {
      assert.ok(token > lastToken);
      assert.equal(await sql(`SELECT quorate_client.fence('${name}', ${token})`), true);
    });
  }

  const jobs = async () =>
    (await q.jobs({ prefix: "" })).map(({ name, schedule, lastRun }) => [
      name,
      schedule,
      lastRun?.outcome,
      lastRun?.instance,
    ]);
  // The first release has neither listed its jobs, nor recorded their instances and outcomes.
  const isFirst = release === FIRST_RELEASE;
  const expected = [
    ["finished", DECADE_MS, ...(isFirst ? [undefined, undefined] : ["succeeded", "web-2"])],
    ["killed", DECADE_MS, "interrupted", isFirst ? "" : "web-1"],
    ["yearly", YEARLY, undefined, undefined],
  ];
  assert.deepEqual(await jobs(), isFirst ? [] : expected);
  const [same, repeated] = [connect(t, CURRENT, url), [] as string[]];
  for (const [name, schedule] of [
    ["finished", DECADE_MS],
    ["killed", DECADE_MS],
    ["yearly", YEARLY],
  ] as const)
    void same.every(name, schedule, () => void repeated.push(name));
  await until(async () => (assert.deepEqual(await jobs(), expected), true));
  assert.ok((await q.jobs({ prefix: "" })).every(({ nextDue }) => nextDue > Date.now()));
  await same.close();
  assert.deepEqual(repeated, []);
  const next = await new Promise<Run>((ran) => void q.every("finished", 20, ran));
  assert.deepEqual(
    [next.due > due, next.previous?.instance, next.lastSucceededDue],
    [true, ...(isFirst ? [undefined, undefined] : ["web-2", due])],
  );
});

testOnReleases(
  "clients share locks, keys and jobs with current ones, and no due time runs twice",
  async (release, t) => {
    const { url } = await newDatabase();
    const [tokens, dues]: [number[], number[]] = [[], []];
    const tick = (q: Quorate) =>
      new Promise<void>((ran) => void q.every("tick", 50, ({ due }) => (dues.push(due), ran())));
    const count = async (q: Quorate): Promise<void> => {
      for (let n = 0; n < 20; n++) {
        await q.lock("count", async (lock) => {
          tokens.push(lock.token);
          await lock.put("count", String(Number((await q.get("count")) ?? 0) + 1));
        });
      }
    };
    const old = connect(t, release, url);
    const [holder, seen] = [connect(t, release, url), await old.live("count")];
    const leader = await begin<Lock>((work) => holder.lock("leader", work, LASTING));
    await tick(old);
    const counting = count(old);
    const q = connect(t, CURRENT, url);
    const ticked = tick(q);
    await Promise.all([counting, count(q), count(holder)]);
    await until(() => seen.get("") === "60");
    assert.equal((await q.tryLock("leader", () => {})).isAcquired, false);
    await leader.put("still", "leading");
    // Both releases now compete for each due time.
    const before = dues.length;
    await until(() => dues.length > before + 20);
    await old.close();
    await ticked;
    for (const numbers of [tokens, dues])
      assert.deepEqual(
        numbers,
        [...new Set(numbers)].toSorted((a, b) => a - b),
      );
  },
);

test("a role that does not own the first release's tables is told the command that upgrades them", async (t) => {
  const { url, sql } = await newDatabase();
  await sql("CREATE ROLE worker LOGIN PASSWORD 'secret'");
  await sql(`SET ROLE app; ${statementsOf(FIRST_RELEASE, "client", url, "worker").join(";")}`);
  const [old, q] = [FIRST_RELEASE, CURRENT].map((release) => connect(t, release, url.replace("app:", "worker:")));
  await old!.put("a", "1");
  const { code, message } = await q!.get("a").then(
    () => assert.fail("no refusal"),
    (error) => error,
  );
  const [, command] = /run quorate (schema client \S+ --grant worker --apply)/.exec(message) ?? assert.fail(message);
  assert.deepEqual([code, await sql(VERSION)], ["refused", 1]);
  const { status, stderr } = await CURRENT.quorate(...command!.replace("ADMIN", "app:secret").split(" "));
  assert.equal(status, 0, stderr);
  assert.deepEqual([await q!.get("a"), await old!.get("a")], ["1", "1"]);
});

test("the client refuses tables of a later version, and changes nothing", async (t) => {
  const database = await newDatabase();
  const first = connect(t, CURRENT, database.url);
  await first.put("a", "1");
  await first.close();
  await checkLaterVersion(database, "client", "quorate_client", () => connect(t, CURRENT, database.url).put("a", "2"));
});

testVersionRises("client", "postgres://db/shop");
