/** Tests for the logs of all engines: random runs, planted bugs, and golden runs. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import type { LogOutput } from "@quorate/consensus";
import {
  type Action,
  decodeRun,
  encodeRun,
  examine,
  play,
  RunDigest,
  runOfSeed,
  type Subject,
  Tally,
} from "@quorate/lab";

import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 60);

export interface Trials {
  /**
   * For each planted bug that few seeds reveal, a seed at which to start the search so that it ends soon. See {@link
   * testPlantedBugs}.
   */
  readonly examSeeds?: { readonly [bug: string]: number };
  /**
   * The planted bugs on which to test that long failing runs can be shrunk. Each has a seed that finds it. See {@link
   * testShrinking}.
   */
  readonly longSeeds?: { readonly [bug: string]: number };
  /** The planted bugs that random runs do not find. Each needs a test in which the model checker finds it. */
  readonly leftToChecker?: readonly string[];
}

/**
 * Registers the standard simulation tests for a replicated log.
 * @param folder - The protocol's directory below `src`.
 */
export function testLog(
  name: string,
  subject: Subject,
  folder: string,
  { examSeeds = {}, longSeeds = {}, leftToChecker = [] }: Trials = {},
): void {
  testInvariants(subject, 60);
  testRepair(name, subject);
  testAction(`${name} keeps its invariants when a disk is set back to an older copy`, subject, "restore", "old-copies");
  testAction(`no node of ${name} stops because a member turns hostile`, subject, "subvert", "hostile-member");
  testSnapshots(name, subject);
  testPlantedBugs({ ...subject, bugs: subject.bugs.filter((bug) => !leftToChecker.includes(bug.name)) }, examSeeds);
  // The shrinking tests take seconds each, so skip them in a quick test run with few seeds. `quorate exam` also
  // exercises shrinking.
  if (SEEDS >= 60) testShrinking(subject, longSeeds);
  testRecordedRuns(name, subject, folder);
}

/**
 * Tests that all nodes repair their logs after sectors were lost. It needs a log that has placeholders for damaged
 * records.
 */
function testRepair(name: string, subject: Subject): void {
  test(`after any faults and lost sectors, all nodes of ${name} have repaired their logs`, () => {
    const tally = new Tally();
    for (let seed = 1; seed <= SEEDS; seed++) {
      const run = runOfSeed(subject, seed, { given: {}, scenario: "lost-sectors" });
      const outcome = play(subject, run);
      tally.add(outcome);
      assert.equal(outcome.finding, undefined, `quorate replay ${encodeRun(run, subject)}`);
    }
    assert.ok(tally.marks.get("repaired")! > SEEDS, "nodes were repaired");
  });
}

/**
 * Tests that a scenario really injects the fault that it was written for. Most of its seeds must perform that action.
 */
function testAction(title: string, subject: Subject, action: Action["type"], scenario: string): void {
  test(title, () => {
    let times = 0;
    const acted = ({ type }: Action): void => {
      if (type === action) times++;
    };
    for (let seed = 1; seed <= SEEDS / 2; seed++) {
      const run = runOfSeed(subject, seed, { given: {}, scenario });
      const { finding } = play(subject, run, { spectator: { acted } });
      assert.equal(finding, undefined, `quorate replay ${encodeRun(run, subject)}`);
    }
    assert.ok(times > SEEDS / 4, `${times} times in ${SEEDS / 2} runs`);
  });
}

function testSnapshots(name: string, subject: Subject): void {
  test(`${name} keeps its invariants when logs are compacted all the time, and lagging nodes get snapshots`, () => {
    let installed = 0;
    const output = (_node: string, value: unknown): void => {
      if ((value as LogOutput).type === "installed") installed++; // Every log's outputs are `LogOutput`s.
    };
    for (let seed = 1; seed <= SEEDS / 2; seed++) {
      const run = runOfSeed(subject, seed, { given: { keepEntries: 5 } });
      const { finding } = play(subject, run, { spectator: { output } });
      assert.equal(finding, undefined, `quorate replay ${encodeRun(run, subject)}`);
    }
    assert.ok(installed >= SEEDS / 4, `${installed} snapshots in ${SEEDS / 2} runs`);
  });
}

/**
 * A shrunk failing run may have at most this many decisions (faults and non-default choices), so that people can still
 * read it.
 */
const LEGIBLE = 30;
/** The budget of steps for shrinking a run. It is a tenth of what `quorate exam` allows. */
const SHRINK_BUDGET = 1_000_000;

/**
 * Tests that long failing runs are shrunk to a readable length. It uses rare bugs, because those need long runs.
 * @param firstSeeds - For each bug, a seed that finds it early.
 */
function testShrinking(subject: Subject, firstSeeds: { readonly [bug: string]: number }): void {
  for (const [name, firstSeed] of Object.entries(firstSeeds)) {
    test(`a run with thousands of choices that shows ${name} is shrunk to one that people can read`, () => {
      const bug = subject.bugs.find((each) => each.name === name);
      assert.ok(bug !== undefined);
      const { found } = examine(subject, bug, { firstSeed, shrinkBudget: SHRINK_BUDGET });
      assert.ok(found?.shrunk !== undefined);
      const { from, to, run, finding } = found.shrunk;
      assert.ok(from > 1_000, `${from} decisions`);
      assert.ok(to <= LEGIBLE, `still ${to} decisions`);
      const replayed = decodeRun(encodeRun(run, subject), subject);
      assert.deepEqual(play(subject, replayed).finding, finding);
      const { finding: other } = play(subject, { ...replayed, bug: undefined });
      assert.equal(other, undefined, "the bug is needed");
    });
  }
}

/**
 * Tests that the runs of a few seeds still have the digests stored in `golden.txt`.
 * @param folder - The protocol's directory below `src`.
 */
function testRecordedRuns(name: string, subject: Subject, folder: string): void {
  const golden = new URL(`../../src/${folder}/golden.txt`, import.meta.url);
  test(`runs of ${name} have their recorded digests (QUORATE_GOLDEN=write updates them)`, () => {
    const lines = [1, 2, 3, 4].map((seed) => {
      const run = runOfSeed(subject, seed, { given: {} });
      const spectator = new RunDigest();
      play(subject, run, { spectator });
      return `${spectator.text} ${encodeRun(run, subject)}\n`;
    });
    if (process.env["QUORATE_GOLDEN"] === "write") writeFileSync(golden, lines.join(""));
    assert.equal(lines.join(""), readFileSync(golden, "utf8"));
  });
}
