/**
 * Compares each lesson's run with its transcript in the folder's `lessons.txt`. The transcript records what the page
 * shows at each question, and what happens until the next one, so a protocol change that makes a lesson wrong shows up
 * as a diff. Set `QUORATE_TRANSCRIPTS=write` to regenerate the files.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { PICTURED } from "../index.ts";
import { routeAt } from "../page/address.ts";
import { newRun, Session } from "../play/session.ts";
import { loadDisplay, loadLessons, PROTOCOLS } from "./catalogue.ts";
import type { Lesson } from "./lesson.ts";

function momentText(session: Session, sinceMs: number): string {
  const { frame, display } = session;
  const { finding } = frame;
  const events = frame.events.filter(({ atMs }) => atMs > sinceMs);
  const states = frame.nodes.map(({ id, view }) => {
    return [id, view === undefined ? "down" : display.stateText(view)] as const;
  });
  return [
    ...events.map(({ atMs, text }) => `    ${atMs} ms: ${text}`),
    `  ${frame.atMs} ms: ${display.headline(frame).text}`,
    ...linesOf(states).map((line) => `    ${line}`),
    ...(finding === undefined ? [] : [`    ${finding.invariant}: ${finding.text}`]),
  ].join("\n");
}

/** Returns one line for each node. In a large cluster, nodes with the same state share a line that counts them. */
function linesOf(states: readonly (readonly [id: string, state: string])[]): readonly string[] {
  if (states.length < 20) return states.map((each) => each.join(" "));
  return [...new Set(states.map(([, state]) => state))].map((state) => {
    const same = states.filter((each) => each[1] === state);
    return `${same.length === 1 ? same[0]![0] : `${same.length} nodes:`} ${state}`;
  });
}

async function textOf(lesson: Lesson): Promise<string> {
  const { display, run } = await routeAt(lesson.run);
  const session = new Session(display, run);
  const parts = [`${lesson.title} (${lesson.run})`];
  let sinceMs = -1;
  for (const step of lesson.steps) {
    session.seek(step.atMs);
    parts.push(momentText(session, sinceMs), `  ? ${step.question} ${step.answers[step.right]}`);
    sinceMs = step.atMs;
  }
  session.seek(lesson.endMs);
  return [...parts, momentText(session, sinceMs), ""].join("\n");
}

for (const [family, protocol] of new Map(PROTOCOLS.map((each) => [each.family, each]))) {
  test(`${family}: the lessons' runs match the stored transcript`, async () => {
    const file = new URL(`../../src/protocols/${family}/lessons.txt`, import.meta.url);
    const { LESSONS } = await protocol.lessons();
    const now = (await Promise.all(LESSONS.map(textOf))).join("\n");
    if (process.env["QUORATE_TRANSCRIPTS"] === "write") fs.writeFileSync(file, now);
    assert.equal(now, fs.readFileSync(file, "utf8"));
  });
}

test("PICTURED lists exactly the protocols of the catalogue", () => {
  assert.deepEqual(
    PICTURED,
    PROTOCOLS.map(({ name }) => name),
  );
});

for (const protocol of PROTOCOLS) {
  test(`${protocol.name} has two lessons or more, and a new run of it makes progress`, async () => {
    assert.ok((await loadLessons(protocol)).length >= 2);
    const display = (await loadDisplay(protocol.name))!;
    const session = new Session(display, newRun(display, 1));
    display.opening?.(session);
    const openedMs = session.nowMs;
    const hasMoved = (): boolean => session.frame.flights(openedMs - 1).length > 0;
    for (let ms = 0; ms < 3_000 && !hasMoved(); ms += 100) session.seek(openedMs + ms * (display.speed ?? 0.1));
    assert.ok(hasMoved(), "no message within three seconds on the screen");
  });
}

test("every lesson has its own name, steps in order, and different answers", async () => {
  const lessons = (await Promise.all(PROTOCOLS.map(loadLessons))).flat();
  // Protocol names and lesson names both appear in `#lessons/NAME`, so they must all be distinct.
  const names = [...PROTOCOLS, ...lessons].map(({ name }) => name);
  assert.deepEqual([...new Set(names)], names);
  for (const { name, steps, endMs } of lessons) {
    const times = [...steps.map(({ atMs }) => atMs), endMs];
    assert.deepEqual(
      times,
      times.toSorted((a, b) => a - b),
      name,
    );
    for (const { answers, right } of steps) {
      assert.ok(answers[right] !== undefined);
      assert.equal(new Set(answers).size, answers.length);
    }
  }
});

test("neither the place nor the length of an answer shows that it is right", async () => {
  const lessons = (await Promise.all(PROTOCOLS.map(loadLessons))).flat();
  const steps = lessons.flatMap((lesson) => lesson.steps);
  const byChance = steps.reduce((sum, { answers }) => sum + 1 / answers.length, 0);
  const guesses: Record<string, (lengths: readonly number[]) => number> = {
    first: () => 0,
    second: () => 1,
    last: (lengths) => lengths.length - 1,
    longest: (lengths) => lengths.indexOf(Math.max(...lengths)),
    shortest: (lengths) => lengths.indexOf(Math.min(...lengths)),
  };
  for (const [name, guess] of Object.entries(guesses)) {
    const hits = steps.filter(({ answers, right }) => {
      return guess(answers.map(({ length }) => length)) === right;
    }).length;
    assert.ok(hits <= 1.2 * byChance, `the ${name} answer is right in ${hits} of ${steps.length}`);
  }
});
