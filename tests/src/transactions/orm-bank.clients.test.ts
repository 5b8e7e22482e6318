import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import type { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { OrmBank, type Database } from "./orm-bank.ts";

/** Duration of the transfers, during which processes are killed. */
const SECONDS = Number(process.env["QUORATE_BANK_SECONDS"] ?? 15);
/** Pause after each kill, so that a long run leaves CPU time for other programs. */
const REST_MS = Number(process.env["QUORATE_BANK_REST_MS"] ?? 0);
/** Minimum number of commits between two kills. */
const BURST = 20;
/**
 * The test keeps killing processes until a kill has left a transaction in doubt for recovery to resolve. It gives up
 * after this many kills.
 */
const MAX_KILLS = 100;
const REPORT_MS = 60_000;

test("a bank with two ORMs keeps its sum while its instances and databases are killed, with PostgreSQL last", (t) =>
  killAndAudit(t, new OrmBank(["savings", "loans", "checking"])));

test("it also keeps its sum with MariaDB last", (t) => killAndAudit(t, new OrmBank(["checking", "savings", "loans"])));

async function killAndAudit(t: TestContext, bank: OrmBank): Promise<void> {
  t.after(() => bank.close());
  await bank.open();
  const copies = await Promise.all([bank.startCopy(), bank.startCopy()]);
  const killCopy = async (): Promise<void> => {
    const copy = copies.shift()!;
    assert.ok(!copy.isEnded, copy.stderr);
    await copy.killed();
    copies.push(await bank.startCopy());
  };
  const killServer = async (place: Database): Promise<void> => {
    await bank.servers[place].kill();
    await bank.startServer(place);
  };
  const faults = [
    killCopy,
    () => killServer("checking"),
    killCopy,
    () => killServer("savings"),
    // Kill both application instances, so that none is left to run recovery. At the same time, kill a database that has
    // prepared transactions.
    () => Promise.all([killCopy(), killCopy(), killServer("loans")]),
    () => killServer("loans"),
  ];
  const hasRecovered = (): boolean => bank.lines.some(({ recovered }) => recovered !== undefined);
  const startMs = performance.now();
  let kills = 0;
  const report = (): void => {
    const seconds = Math.round((performance.now() - startMs) / 1000);
    console.log(`${seconds} s, ${kills} kills: ${JSON.stringify(bank.counts)}`);
  };
  const reporter = setInterval(report, REPORT_MS);
  t.after(() => clearInterval(reporter));
  while (
    performance.now() < startMs + SECONDS * 1000 ||
    kills < faults.length ||
    (kills < MAX_KILLS && !hasRecovered())
  ) {
    const wanted = commitsOf(copies) + BURST;
    for (const copy of copies) copy.write("work\n");
    await until("transfers commit", () => commitsOf(copies) >= wanted, 120_000);
    await pause(randomInt(50));
    const killing = faults[kills++ % faults.length]!();
    if (REST_MS > 0) for (const copy of copies) copy.write("rest\n");
    await killing;
    await pause(REST_MS);
  }
  for (const copy of copies) copy.closeInput();
  for (const copy of copies) assert.equal(await copy.ended(), 0, copy.stderr);
  await bank.startCopy();
  await bank.audit();
  report();
  assert.ok(hasRecovered(), "no kill has left a prepared branch");

  const { tx } = bank.lines.findLast(({ outcome }) => outcome === "committed")!;
  assert.match(await bank.administer("show", tx!), /committed .* done/);
  assert.match(await bank.administer("resolve", tx!), /committed .* done/);
}

function commitsOf(copies: readonly Program[]): number {
  return copies.flatMap(({ stdout }) => stdout.match(/"outcome":"committed"/g) ?? []).length;
}
