/**
 * Takes a fleet with cron jobs through rolling deployments, kills and a failover of its PostgreSQL, with the packed
 * package.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import type { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { connect, type Run } from "quorate";

import { COMMAND_MS, InstalledPackage } from "./installed-package.ts";

const [INSTANCES, DEPLOYMENTS, JOBS, PERIOD_MS] = [20, 10, 12, 2000];
/** How many instances a deployment replaces at a time. */
const SURGE = 5;

/** The first job outlasts a deployment's patience, so that some of its runs are cut off. */
const INSTANCE = `import { setTimeout as pause } from "node:timers/promises";
  import { connect } from "quorate";
  const print = (event) => console.log(JSON.stringify(event));
  const warn = (facts, text) => print({ type: "log", job: facts.job, due: facts.due, text: text ?? facts });
  const q = connect(process.env.DATABASE_URL, { logger: { debug() {}, info() {}, warn, error: warn } });
  process.on("SIGTERM", () => q.close({ timeoutMs: 5000 }));
  for (let n = 0; n < ${JOBS}; n++) {
    void q.every("job" + n, ${PERIOD_MS}, async ({ name: job, due, missed, previous, signal, put }) => {
      print({ type: "begun", job, due, missed, previous });
      await pause(n === 0 ? 8000 : 100 * n, undefined, { signal });
      await put("done/" + job, String(due));
      print({ type: "finished", job, due });
    });
  }
  await q.jobs("job0").catch(() => {});
  print({ type: "ready" });`;

interface Event extends Pick<Run, "due" | "missed" | "previous"> {
  readonly type: "ready" | "begun" | "finished" | "log";
  readonly job: string;
  readonly text?: string;
}

/** Checks one job's events, and returns how many of its runs have not finished. */
function checkJob(events: readonly Event[]): number {
  const runs = events.filter(({ type }) => type === "begun").toSorted((a, b) => a.due - b.due);
  const has = (type: Event["type"], due: number, text = /./): boolean =>
    events.some((event) => event.type === type && event.due === due && text.test(event.text ?? type));
  for (const [index, { job, due, missed, previous }] of runs.entries()) {
    const before = runs[index - 1];
    if (before === undefined) continue;
    const subject = `the run of ${job} for ${before.due}`;
    assert.ok(before.due < due, `${subject} has begun twice`);
    assert.ok(previous !== undefined && previous.due >= before.due, `the next run was not told of ${subject}`);
    assert.equal(
      due,
      previous.due + (missed + 1) * PERIOD_MS,
      `a due time after ${subject} was neither run nor counted`,
    );
    if (has("finished", before.due)) continue;
    assert.ok(has("log", before.due, /was interrupted|has thrown/), `${subject} has neither finished nor been logged`);
    assert.ok(previous.due > before.due || previous.outcome !== "succeeded", `${subject} has not succeeded`);
  }
  return runs.filter(({ due }) => !has("finished", due)).length;
}

test("twenty processes go through ten rolling deployments and a failover, and every run is finished or reported", async (t) => {
  const [installed, primary] = [new InstalledPackage(), new PostgresServer()];
  atEnd(t, () => primary.remove().then(() => installed.remove()));
  await Promise.all([installed.install(), primary.start(["max_connections=100"])]);
  fs.symlinkSync(peerFile("orms", "node_modules/pg"), path.join(installed.directory, "node_modules/pg"));
  installed.write("instance.mjs", INSTANCE);
  const own = await primary.addDatabase("app");
  const standby = await primary.addStandby();
  atEnd(t, () => standby.remove());
  const address = own.replace(/\/app$/, `,${new URL(standby.url).host}/app`);

  const all: Program[] = [];
  atEnd(t, () => Promise.all(all.map((program) => program.killed())));
  const start = async (): Promise<Program> => {
    const program = installed.start(`env DATABASE_URL=${address} node instance.mjs`);
    all.push(program);
    await program.prints(/"ready"/, COMMAND_MS);
    return program;
  };
  const events = (): Event[] => all.flatMap(({ lines }) => lines.map((line): Event => JSON.parse(line)));
  const fleet: Program[] = [];
  while (fleet.length < INSTANCES) fleet.push(...(await Promise.all(Array.from({ length: SURGE }, start))));

  for (let deployment = 1; deployment <= DEPLOYMENTS; deployment++) {
    for (let replaced = 0; replaced < INSTANCES; replaced += SURGE) {
      fleet.push(...(await Promise.all(Array.from({ length: SURGE }, start))));
      const stopped = fleet.splice(0, SURGE).map(async (program, index) => {
        if (deployment % 3 === 0 && replaced === 0 && index === 0) await program.killed();
        else assert.equal(await program.terminate(), 0, program.stderr);
      });
      if (deployment === 5 && replaced === SURGE) await primary.kill().then(() => standby.sql("SELECT pg_promote()"));
      await Promise.all(stopped);
    }
  }

  await using q = connect(address);
  const calmAt = Date.now();
  const hasRecovered = async () =>
    (await q.jobs({ prefix: "" })).filter(({ lastSucceededDue = 0 }) => lastSucceededDue > calmAt).length === JOBS;
  await until("every job succeeds again", hasRecovered, COMMAND_MS);
  const connections = "SELECT count(*)::int FROM pg_stat_activity WHERE application_name = 'quorate'";
  await until("each client has one connection", async () => Number(await standby.sql(connections)) <= INSTANCES + 1);
  for (const status of await Promise.all(fleet.map((program) => program.terminate()))) assert.equal(status, 0);

  const seen = events();
  const unfinished = Array.from({ length: JOBS }, (_, n) => checkJob(seen.filter(({ job }) => job === `job${n}`)));
  const closedOn = seen
    .filter(({ text = "" }) => text.includes("interrupted: the client is closed"))
    .map(({ job }) => job);
  assert.ok(closedOn.includes("job0"), "a deployment has cut off the long job");
  t.diagnostic(
    `${seen.filter(({ type }) => type === "begun").length} runs; unfinished in each job: ${unfinished.join(" ")}`,
  );
});
