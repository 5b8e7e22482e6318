/** Checks the public API as a whole, so that it grows only on purpose and keeps to docs/reference/conventions.md. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { CHECKED_CALLS } from "./conventions.fixture.ts";
import { callsOfEntry, ENTRIES, ENTRIES_WITH_CALLS, exportsOf, isAsynchronous } from "./declarations.fixture.ts";

const ROOT = path.join(import.meta.dirname, "../..");
const LIST = path.join(ROOT, "package/exports.txt");
/** The folders and files that users read. */
const GUIDES = [
  "docs/guides",
  "docs/start",
  "docs/protocols",
  "examples",
  "package/README.md",
  "libraries/client/README.md",
];
/** Calls that return a promise, but do not take both `signal` and `timeoutMs`. */
const WITHOUT_OPTIONS = [
  // These obey the options of the transaction around them.
  "Transaction.get",
  "HttpWork.add",
  // These run until their signal aborts, so they have no timeout.
  "Quorate.every",
  "Quorate.share",
  "Schedules.run",
  // This returns the hooks themselves, without waiting.
  "postgresHooks",
  // These wait in virtual time, which the run's time limit bounds.
  "SimulatedPostgres.query",
  "io",
  // These wait only for a function of the application.
  "TestContext.hosts",
  "Transactions.afterCommit",
  "Transactions.outside",
];

test("the exported names are those in package/exports.txt", () => {
  const lines = ENTRIES.flatMap((entry) => Array.from(exportsOf(entry).keys(), (name) => `${entry} ${name}\n`));
  const text = lines.toSorted().join("");
  if (process.env["QUORATE_TRANSCRIPTS"] === "write") fs.writeFileSync(LIST, text);
  // If the change is intended, rewrite the list with `QUORATE_TRANSCRIPTS=write npm test -- package/dist/exports`.
  assert.equal(text, fs.readFileSync(LIST, "utf8"));
});

test("a name has the same meaning in all entry points", () => {
  const all = ENTRIES.flatMap((entry) => [...exportsOf(entry)]);
  const origins = new Map(all);
  const ambiguous = all.filter(([name, origin]) => origins.get(name) !== origin).map(([name]) => name);
  assert.deepEqual(ambiguous, []);
});

test("each exported value appears in the code of a guide or an example", async () => {
  const words = new Set(GUIDES.flatMap((place) => codeIn(path.join(ROOT, place))).flatMap((code) => code.split(/\W+/)));
  const modules = await Promise.all(ENTRIES.map((entry) => import(entry) as Promise<object>));
  // An import of CommonJS has one more name, which stands for the whole module.
  const names = modules.flatMap((module) => Object.keys(module)).filter((name) => name !== "module.exports");
  const unshown = names.filter((name) => !words.has(name));
  assert.deepEqual(unshown, []);
});

test("the test of the conventions covers each asynchronous call", () => {
  const calls = ENTRIES_WITH_CALLS.flatMap((entry) => callsOfEntry(entry).filter(isAsynchronous));
  const unchecked = calls.map(({ name }) => name).filter((name) => !CHECKED_CALLS.includes(name));
  assert.deepEqual(unchecked.toSorted(), WITHOUT_OPTIONS.toSorted());
});

/** Returns the programs below a path, and the code blocks and inline code of its Markdown files. */
function codeIn(place: string): readonly string[] {
  if (fs.statSync(place).isDirectory()) {
    return fs.readdirSync(place).flatMap((name) => (name === "node_modules" ? [] : codeIn(path.join(place, name))));
  }
  if (place.endsWith(".md")) return fs.readFileSync(place, "utf8").match(/```.*?```|`[^`]+`/gs) ?? [];
  return /\.(m?js|tsx?|html)$/.test(place) ? [fs.readFileSync(place, "utf8")] : [];
}
