/**
 * Takes a service with 2,000 schedules and 300 connections through ten deployments, kills, a frozen instance and a
 * failover of its servers, with the packed package.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { setTimeout } from "node:timers/promises";

import { atEnd } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import type { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { connect, type Run } from "quorate";
import { Cluster } from "quorate/testing";

import { COMMAND_MS, InstalledPackage } from "./installed-package.ts";

const [INSTANCES, DEPLOYMENTS, SCHEDULES, STREAMS, PERIOD_MS] = [5, 10, 2000, 300, 10_000];

const INSTANCE = `import { once } from "node:events";
  import { writeSync } from "node:fs";
  import { setTimeout as pause } from "node:timers/promises";
  import { connect } from "quorate";
  // A file is written at once, so a kill loses no event.
  const file = process.getBuiltinModule("node:fs").openSync(process.env.EVENTS, "a");
  const note = (event) => writeSync(file, JSON.stringify({ ...event, pid: process.pid }) + "\\n");
  const log = (facts, text) => note({ type: "log", key: facts.job ?? "", due: facts.due, text: text ?? facts });
  const q = connect({ logger: { debug() {}, info() {}, warn: log, error: log } });
  process.on("SIGTERM", () => q.close());
  void q.share("streams", { prefix: "big-tenants/" }, async (key, { token, signal }) => {
    note({ type: "connected", key, token });
    await once(signal, "abort");
    await pause(20);
    note({ type: "disconnected", key, token });
  });
  void q.schedules("sync").run(async ({ name: key, due, missed, previous }) => {
    note({ type: "begun", key, due, missed, previous });
    await pause(20);
    note({ type: "finished", key, due });
  });
  await q.get("ready").catch(() => {});
  console.log("ready");`;

interface Event extends Pick<Run, "due" | "missed" | "previous" | "token"> {
  readonly type: "connected" | "disconnected" | "begun" | "finished" | "log";
  readonly key: string;
  readonly pid: number;
  readonly text?: string;
}

const installed = new InstalledPackage();
before(async () => {
  await installed.install();
  fs.symlinkSync(peerFile("orms", "node_modules/pg"), path.join(installed.directory, "node_modules/pg"));
  installed.write("instance.mjs", INSTANCE);
});
after(() => installed.remove());

test("on PostgreSQL, every due time is run once or reported, and each connection has one owner", async (t) => {
  const primary = new PostgresServer();
  atEnd(t, () => primary.remove());
  await primary.start();
  const own = await primary.addDatabase("app");
  const standby = await primary.addStandby();
  atEnd(t, () => standby.remove());
  await exercise(t, own.replace(/\/app$/, `,${new URL(standby.url).host}/app`), async () => {
    await primary.kill();
    await standby.sql("SELECT pg_promote()");
  });
});

test("on a cluster, every due time is run once or reported, and each connection has one owner", async (t) => {
  const cluster = await Cluster.start();
  atEnd(t, () => cluster.close());
  await exercise(t, cluster.endpoints.join(","), async () => cluster.crash(await cluster.leader()));
});

async function exercise(t: TestContext, address: string, failOver: () => Promise<void>): Promise<void> {
  await using q = connect(address, { timeoutMs: COMMAND_MS });
  const syncs = q.schedules("sync");
  await Promise.all(Array.from({ length: SCHEDULES }, (_, n) => syncs.set(String(n), PERIOD_MS)));
  await Promise.all(Array.from({ length: STREAMS }, (_, n) => q.put(`big-tenants/${n}`, "")));

  const file = path.join(installed.directory, `${crypto.randomUUID()}.jsonl`);
  const [all, fleet]: [Program[], Program[]] = [[], []];
  atEnd(t, () => Promise.all(all.map((program) => program.killed())));
  const start = async (): Promise<void> => {
    const program = installed.start(`env EVENTS=${file} QUORATE_ENDPOINTS=${address} node instance.mjs`);
    all.push(program);
    fleet.push(program);
    await program.prints(/ready/, COMMAND_MS);
  };
  const shares = async (): Promise<string> => {
    const owners = (await q.locks({ prefix: "streams/" })).flatMap(({ holders }) => holders.map(({ value }) => value));
    return Array.from(Map.groupBy(owners, String).values(), ({ length }) => length).join();
  };
  const settle = async (): Promise<void> => {
    await until("the shares are even", async () => (await shares()) === "60,60,60,60,60", 4 * COMMAND_MS);
    const calmAt = Date.now();
    const haveRun = async () => (await syncs.list()).every(({ lastSucceededDue = 0 }) => lastSucceededDue > calmAt);
    await until("every schedule succeeds again", () => setTimeout(1000).then(haveRun), 4 * COMMAND_MS);
  };
  await Promise.all(Array.from({ length: INSTANCES }, start));
  await settle();

  /** The instances that could not stop their work in time. */
  const stunned = new Set<number>();
  for (let deployment = 1; deployment <= DEPLOYMENTS; deployment++) {
    for (let step = 0; step < INSTANCES; step++) {
      await start();
      const old = fleet.shift()!;
      if (deployment % 3 === 0 && step === 0) await (stunned.add(old.pid), old.killed());
      else assert.equal(await old.terminate(), 0, old.stderr);
      if (deployment === 5 && step === 2) await failOver();
    }
    if (deployment !== 7) continue;
    await settle();
    const frozen = fleet[0]!;
    stunned.add(frozen.pid);
    frozen.pause();
    await until("the others have taken over", async () => (await shares()) === "75,75,75,75", 4 * COMMAND_MS);
    frozen.resume();
    await settle();
  }
  await settle();
  for (const status of await Promise.all(fleet.map((program) => program.terminate()))) assert.equal(status, 0);

  const lines = fs.readFileSync(file, "utf8").trimEnd().split("\n");
  const events = lines.map((line): Event => JSON.parse(line));
  for (const [key, own] of Map.groupBy(events, (event) => event.key)) {
    if (key.startsWith("sync/")) checkSchedule(own);
    else checkStream(own, stunned);
  }
  const count = (type: string): number => events.filter((event) => event.type === type).length;
  const missed = events.reduce((sum, event) => sum + (event.type === "begun" ? event.missed : 0), 0);
  t.diagnostic(`${count("begun")} runs, ${count("finished")} finished, ${missed} missed; ${count("connected")} moves`);
}

function checkSchedule(events: readonly Event[]): void {
  const runs = events.filter(({ type }) => type === "begun").toSorted((a, b) => a.due - b.due);
  const isReported = (due: number): boolean =>
    events.some(
      (event) => event.due === due && (event.type === "finished" || /was interrupted/.test(event.text ?? "")),
    );
  for (const [index, { key, due, missed, previous }] of runs.entries()) {
    const earlier = runs[index - 1];
    if (earlier === undefined) continue;
    assert.ok(earlier.due < due, `${key} has run twice for ${due}`);
    assert.ok(
      previous !== undefined && previous.due >= earlier.due,
      `${key} was not told of its run for ${earlier.due}`,
    );
    assert.equal(due, previous.due + (missed + 1) * PERIOD_MS, `a due time of ${key} was neither run nor counted`);
    for (const each of [earlier.due, previous.due])
      assert.ok(isReported(each), `the run of ${key} for ${each} has neither finished nor been logged`);
  }
}

/** Checks that an item's owner has stopped before the next one began, unless it was killed or frozen. */
function checkStream(events: readonly Event[], stunned: ReadonlySet<number>): void {
  let [owner, token]: [number | undefined, number] = [undefined, 0];
  for (const event of events) {
    if (event.type === "disconnected" && event.token === token) owner = undefined;
    if (event.type !== "connected") continue;
    assert.ok(owner === undefined || stunned.has(owner), `the stream ${event.key} has had two owners`);
    assert.ok(event.token > token, `the token of ${event.key} has not risen`);
    [owner, token] = [event.pid, event.token];
  }
}
