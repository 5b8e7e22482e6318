/**
 * Measures the bytes that Chromium is asked to store for an edit of a list with 2,000 items, beside Yjs with
 * y-indexeddb. It uses the packed package, and the schema of the guide. The bytes are those of the values that are
 * passed to IndexedDB, without the browser's own keys and framing.
 *
 *     npm run bench -w bench -- browser-storage
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { CHROMIUM } from "@quorate/testkit/peers/installed";
import { build } from "esbuild";
import { chromium } from "playwright-core";

import { install, ROOT } from "../package/installed.ts";
import { percentile, report, type Row } from "../report.ts";

const ROUNDS = 3;

/** Each library defines `open`. An edit resolves when its transaction has ended. */
const QUORATE = `
  import { flag, list, lww, map, openStoredReplica } from "quorate/crdt";
  async function open() {
    const replica = await openStoredReplica(map({ todos: list(map({ title: lww.string, done: flag })) }), "todos");
    const edit = (change) => (replica.mutate(({ todos }) => change(todos)), replica.saved());
    return {
      push: (titles) => edit((todos) => titles.forEach((title) => todos.push().title.set(title))),
      set: (index, title) => edit((todos) => todos.at(index).title.set(title)),
      close: () => replica.close(),
    };
  }`;

const YJS = `
  import * as Y from "yjs";
  import { IndexeddbPersistence } from "y-indexeddb";
  async function open() {
    const doc = new Y.Doc();
    const [todos, storage] = [doc.getArray("todos"), new IndexeddbPersistence("todos", doc)];
    await storage.whenSynced;
    const edit = (change) => (change(), new Promise((done) => lastWrite.addEventListener("complete", done)));
    return {
      push: (titles) => edit(() => todos.push(titles.map((title) => new Y.Map([["title", title]])))),
      set: (index, title) => edit(() => todos.get(index).set("title", title)),
      close: () => storage.destroy(),
    };
  }`;

const WORK = `
  let written = 0, lastWrite;
  for (const method of ["add", "put"]) {
    const original = IDBObjectStore.prototype[method];
    IDBObjectStore.prototype[method] = function (...args) {
      written += args[0].buffer?.byteLength ?? 0;
      lastWrite = this.transaction;
      return original.apply(this, args);
    };
  }
  async function bytesOf(work) {
    const before = written;
    await work();
    return written - before;
  }
  window.measure = async () => {
    const first = await open();
    await first.push(Array.from({ length: 2000 }, (_, i) => "item " + i));
    const results = { "bytes: a title changed": await bytesOf(() => first.set(1000, "changed")) };
    results["bytes: an item added"] = await bytesOf(() => first.push(["new"]));
    const second = await open();
    await first.close();
    results["bytes: another actor's title changed"] = await bytesOf(() => second.set(1001, "changed"));
    const delays = [];
    results["bytes: mean of 2,000 titles, with compaction"] = await bytesOf(async () => {
      for (let i = 1; i <= 2000; i++) {
        const started = performance.now();
        await second.set((i * 7919) % 2000, "changed");
        delays.push(performance.now() - started);
        // y-indexeddb compacts only after a second without edits, so pause as a person would.
        if (i % 500 === 0) await new Promise((done) => setTimeout(done, 1500));
      }
    }) / 2000;
    results["ms until an edit is saved"] = delays.sort((a, b) => a - b)[1000];
    await second.close();
    const started = performance.now();
    await open();
    results["ms to open the list"] = performance.now() - started;
    return results;
  };`;

type Results = Readonly<Record<string, number>>;

async function measure(library: string, resolveDir: string): Promise<Results> {
  const { outputFiles } = await build({ stdin: { contents: library + WORK, resolveDir }, bundle: true, write: false });
  // Only a persistent profile keeps IndexedDB on disk.
  const profile = fs.mkdtempSync(path.join(directory, "profile-"));
  const browser = await chromium.launchPersistentContext(profile, { executablePath: CHROMIUM, args: ["--no-sandbox"] });
  try {
    const page = await browser.newPage();
    await page.route("**", (route) => route.fulfill({ contentType: "text/html", body: "" }));
    await page.goto("http://localhost/");
    await page.addScriptTag({ content: outputFiles[0]!.text });
    return await page.evaluate<Results>("measure()");
  } finally {
    await browser.close();
  }
}

function median(values: readonly number[]): number {
  return Number(percentile(Float64Array.from(values), 0.5).toFixed(2));
}

const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-browser-storage-"));
try {
  install(ROOT, directory);
  const rounds: { readonly ours: Results; readonly theirs: Results }[] = [];
  while (rounds.length < ROUNDS) {
    rounds.push({ ours: await measure(QUORATE, directory), theirs: await measure(YJS, import.meta.dirname) });
  }
  const rows = Object.keys(rounds[0]!.ours).map((work): Row => {
    const ratios = rounds.map(({ ours, theirs }) => ours[work]! / theirs[work]!);
    return {
      work,
      Quorate: median(rounds.map(({ ours }) => ours[work]!)),
      "y-indexeddb": median(rounds.map(({ theirs }) => theirs[work]!)),
      ratio: median(ratios),
      range: `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`,
    };
  });
  report(`Storing a list of 2,000 items in Chromium; medians of ${ROUNDS} rounds`, rows);
} finally {
  fs.rmSync(directory, { recursive: true });
}
