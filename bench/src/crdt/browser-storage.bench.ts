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

import type { Unit } from "../figures.ts";
import { install, ROOT } from "../package/installed.ts";
import { OURS, Samples, setting } from "../samples.ts";

const ROUNDS = setting("ROUNDS", 3);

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
    const changed = await bytesOf(() => first.set(1000, "changed"));
    const added = await bytesOf(() => first.push(["new"]));
    const second = await open();
    await first.close();
    const foreign = await bytesOf(() => second.set(1001, "changed"));
    const delays = [];
    const mean = await bytesOf(async () => {
      for (let i = 1; i <= 2000; i++) {
        const started = performance.now();
        await second.set((i * 7919) % 2000, "changed");
        delays.push(performance.now() - started);
        // y-indexeddb compacts only after a second without edits, so pause as a person would.
        if (i % 500 === 0) await new Promise((done) => setTimeout(done, 1500));
      }
    }) / 2000;
    await second.close();
    const started = performance.now();
    await open();
    return [
      ["time to open a list of 2,000 items", performance.now() - started, "ms"],
      ["time until an edit is saved", delays.sort((a, b) => a - b)[1000], "ms"],
      ["stored for a changed title", changed, "bytes"],
      ["stored for a new item", added, "bytes"],
      ["stored for a change to another user's title", foreign, "bytes"],
      ["stored per edit over 2,000 edits, with compaction", mean, "bytes"],
    ];
  };`;

type Results = readonly (readonly [what: string, value: number, unit: Unit])[];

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

const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-browser-storage-"));
try {
  install(ROOT, directory);
  const samples = new Samples();
  for (let round = 0; round < ROUNDS; round++) {
    for (const result of await measure(QUORATE, directory)) samples.add(OURS, ...result);
    for (const result of await measure(YJS, import.meta.dirname)) samples.add("y-indexeddb", ...result);
  }
  samples.print("Storing a list of 2,000 items in Chromium");
} finally {
  fs.rmSync(directory, { recursive: true });
}
