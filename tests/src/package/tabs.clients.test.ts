/**
 * The packed package in Chromium: the example of three tabs, built from its guide, offline sync, and the conformance
 * suites.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { type AddressInfo, connect } from "node:net";
import { createRequire } from "node:module";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";

import { type Call, judgeCalls, type Model } from "@quorate/lab/judge";
import { ownAddress } from "@quorate/testkit/addresses";
import { CHROMIUM } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { build } from "esbuild";
import { type Browser, type BrowserContext, chromium, type Page } from "playwright-core";
import { WebSocketServer } from "ws";

import { exampleOf, filesOf } from "./documented-code.ts";
import { InstalledPackage, ROOT } from "./installed-package.ts";

const GUIDE = "docs/guides/browser-tabs.md";
const NAMES = ["a", "b", "c"];
const host = ownAddress();
const installed = new InstalledPackage();
let browser: Browser | undefined;
let server: Program | undefined;

before(async () => {
  await installed.install();
  installed.write("index.html", exampleOf("The page", GUIDE));
  installed.write("page.ts", exampleOf("The member", GUIDE));
  for (const [file, code] of filesOf("docs/guides/crdts.md")) installed.write(file, code);
  await build({
    absWorkingDir: installed.directory,
    stdin: {
      contents: `export * from "./store.ts"; export * from "./device.ts"; export * from "./logout.ts";
        export * as crdt from "quorate/crdt";
        export { indexedDbStorage } from "quorate/process";
        export { indexedDbDocumentStorage } from "quorate/documents";
        export * as Y from "yjs";`,
      resolveDir: installed.directory,
    },
    nodePaths: [path.join(ROOT, "node_modules")],
    outfile: "device.js",
    bundle: true,
    format: "esm",
  });
  const [, , ...flags] = exampleOf("Run it", GUIDE).trim().replace("127.0.0.1", host).split(" ");
  server = new Program(path.join(ROOT, "node_modules/.bin/esbuild"), flags, {}, { cwd: installed.directory });
  await server.until("esbuild serves", async () => (await fetch(`http://${host}:8000/page.js`)).ok);
  browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
});
after(async () => {
  await browser?.close();
  // esbuild's server exits when its standard input is closed.
  await server?.complete();
  installed.remove();
});

/** Creates a new browser profile. Its tabs share one IndexedDB and the same broadcast channels. */
async function newProfile(t: TestContext): Promise<BrowserContext> {
  const profile = await browser!.newContext({ viewport: { width: 400, height: 380 } });
  t.after(() => profile.close());
  return profile;
}

/**
 * Opens a profile that keeps its data on disk, as a user's does. Chromium then stores large values in separate files.
 */
async function diskProfile(t: TestContext, name: string): Promise<BrowserContext> {
  const options = { executablePath: CHROMIUM, args: ["--no-sandbox"] };
  const profile = await chromium.launchPersistentContext(path.join(installed.directory, name), options);
  t.after(() => profile.close());
  return profile;
}

async function visit(profile: BrowserContext, name: string): Promise<Page> {
  const page = await profile.newPage();
  await page.goto(`http://${host}:8000/?name=${name}`);
  return page;
}

async function openTab(profile: BrowserContext, name: string): Promise<Page> {
  const page = await visit(profile, name);
  await until(`tab ${name} opens`, async () => {
    assert.equal(await page.textContent("#error"), "");
    return page.evaluate<boolean>("'replica' in window");
  });
  return page;
}

function showsAll(pages: Iterable<Page>, lines: readonly string[]): Promise<boolean> {
  return until("all tabs show the lines", async () => {
    for (const page of pages) assert.deepEqual(await page.locator("li").allTextContents(), lines);
    return true;
  });
}

test("lines typed into any tab appear in all, a second tab of one name is refused, and an emptied one rejoins", async (t) => {
  const profile = await newProfile(t);
  const pages = await Promise.all(NAMES.map((name) => openTab(profile, name)));
  const lines: string[] = [];
  for (const [i, line] of ["Lunch at noon?", "Pizza, please", "Sushi for me"].entries()) {
    await pages[i]!.getByText("is the leader").waitFor();
    await pages[i]!.fill("input", line);
    await pages[i]!.click("button");
    lines.push(`${NAMES[i]}: ${line}`);
    await showsAll(pages, lines);
  }
  const pictures = process.env["QUORATE_SCREENSHOTS"];
  if (pictures) for (const [i, page] of pages.entries()) await page.screenshot({ path: `${pictures}/tab-${i}.png` });

  await (await visit(profile, "a")).getByText("another tab or worker is using the database tabs-a").waitFor();
  await pages[2]!.close();
  await pages[0]!.evaluate(`new Promise((done) => (indexedDB.deleteDatabase("tabs-c").onsuccess = () => done()))`);
  const emptied = await openTab(profile, "c");
  assert.equal(await emptied.evaluate("replica.execute('more', { timeoutMs: 30000 })"), 4);
  await showsAll([pages[0]!, emptied], [...lines, "more"]);
});

/**
 * An operation in the history. An append has the resulting length, unless it never returned. A read has all the lines
 * that it saw.
 */
type Op = { readonly append: string; readonly length?: number } | { readonly read: string };

const LOG: Model<readonly string[], Op> = {
  name: "log",
  initial: [],
  apply(lines, op) {
    if ("read" in op) return lines.join() === op.read ? lines : undefined;
    return (op.length ?? lines.length + 1) === lines.length + 1 ? [...lines, op.append] : undefined;
  },
  hash: (lines) => lines.length,
  equal: (some, others) => some.join() === others.join(),
  traits: (op) => ({ effect: JSON.stringify(op), readOnly: "read" in op }),
};

test("the history is linearizable while tabs are closed and reopened", async (t) => {
  const profile = await newProfile(t);
  const tabs = new Map<string, Page>();
  const reopen = async (name: string) => void tabs.set(name, await openTab(profile, name));
  await Promise.all(NAMES.map(reopen));
  const history: Call<Op>[] = [];
  let [clock, appended, isOver] = [0, 0, false];
  const call = async (page: Page, isRead: boolean): Promise<void> => {
    const begun = clock++;
    const id = String(begun);
    try {
      // The appended lines are long, which forces checkpoints and makes tabs that were closed catch up from a snapshot.
      const op = isRead
        ? { read: await page.evaluate<string>("replica.read((log) => log.lines.map((line) => line.trim()).join())") }
        : { append: id, length: await page.evaluate<number>(`replica.execute("${id}".padEnd(2000))`) };
      history.push({ op, call: begun, ret: clock++ });
      if (!isRead) appended++;
    } catch {
      if (!isRead) history.push({ op: { append: id }, call: begun });
    }
  };
  const clients = NAMES.map(async (name) => {
    for (let turn = 0; ; turn++) {
      const page = await until(`${name} is open`, () => isOver || tabs.get(name), 120_000);
      if (page === true) return;
      await call(page, turn % 3 === 2);
    }
  });
  t.after(() => void (isOver = true));
  const progress = (): Promise<boolean> => {
    const goal = appended + 25;
    return until("the open tabs append", () => appended >= goal, 60_000);
  };
  const close = async (name: string): Promise<void> => {
    const page = tabs.get(name)!;
    tabs.delete(name);
    await page.close();
  };

  for (let round = 0; round < 3; round++) {
    await progress();
    const leader = await until(() => tabs.get("a")!.evaluate<string | undefined>("replica.leader"));
    const victim = round === 1 ? NAMES.find((name) => name !== leader)! : leader;
    await close(victim);
    await progress();
    await reopen(victim);
  }
  await Promise.all(NAMES.map(close));
  await Promise.all(NAMES.map(reopen));
  await progress();
  isOver = true;
  await Promise.all(clients);
  for (const page of tabs.values()) await call(page, true);

  assert.equal(judgeCalls(LOG, history).verdict, "linearizable");
  const stale = { op: { read: "" }, call: clock++, ret: clock++ };
  assert.equal(judgeCalls(LOG, [...history, stale]).verdict, "illegal", "the checker would notice lost lines");
  const lines = await tabs.get("a")!.evaluate<string[]>("replica.read((log) => log.lines)");
  await showsAll([...tabs.values()], lines);
});

test("IndexedDB and the transports pass the conformance suites in a browser, which has no defaults", async (t) => {
  const { webSocketRelay } = createRequire(path.join(installed.directory, "package.json"))("quorate/process");
  const relays = new Map<string, (socket: unknown) => void>();
  const sockets = new WebSocketServer({ host, port: 0 }).on("connection", (socket, { url = "" }) => {
    relays.getOrInsertComputed(url, () => webSocketRelay())(socket);
  });
  t.after(() => sockets.close());
  await once(sockets, "listening");
  const contents = `
    import { storageConformance, transportConformance } from "quorate/process";
    import * as all from "quorate/process";
    const channels = {};
    const portsOf = (name, cluster) => Object.fromEntries(["a", "b", "c"].filter((peer) => peer !== name).map((peer) =>
      [peer, (channels[cluster + [name, peer].sort()] ??= new MessageChannel())[name < peer ? "port1" : "port2"]]));
    // Skip the tests of the kernel's rules (K1, K2, …). They do not depend on the transport, and the Node tests cover
    // them.
    const own = (create) => transportConformance(create).filter(({ title }) => !/^K\\d/.test(title));
    window.cases = [
      ...storageConformance(all.indexedDbStorage),
      ...own((name, cluster) => all.broadcastChannelTransport(cluster)),
      ...own((name, cluster) => all.messagePortTransport(portsOf(name, cluster))),
      ...own((name, cluster) => all.webSocketTransport("ws://${host}:${(sockets.address() as AddressInfo).port}/" + cluster)),
    ];
    window.runOnTcp = () => all.run({ name: "a", members: ["a"], process: { onStart() {}, onMessage() {} }, codecs: { messages: all.json() } });`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: installed.directory },
    bundle: true,
    write: false,
  });
  const page = await (await newProfile(t)).newPage();
  await page.goto(`http://${host}:8000/package.json`);
  await page.addScriptTag({ content: outputFiles[0]!.text });
  const titles = await page.evaluate<string[]>("cases.map(({ title }) => title)");
  assert.ok(titles.length > 40);
  for (const [i, title] of titles.entries()) await t.test(title, () => page.evaluate(`cases[${i}].run()`));
  await assert.rejects(page.evaluate("runOnTcp()"), /a browser has neither TCP nor files: pass both/);
});

/** Opens a tab with the exports of the CRDT guide's modules as globals. The tab has no connection yet. */
async function openDevice(profile: BrowserContext): Promise<Page> {
  const page = await profile.newPage();
  await page.goto(`http://${host}:8000/package.json`);
  await page.evaluate(`import("/device.js").then((device) => void Object.assign(window, device))`);
  return page;
}

const ADD_ITEM = "replica.mutate(({ todos }) => todos.push().done.enable())";
/** Connects a tab to a socket that opens, and then says nothing. `calls` records what the tab does with it. */
const CONNECT_TO_SILENCE = `window.calls = [];
  window.WebSocket = class extends EventTarget {
    opening = queueMicrotask(() => (window.lastSocket = this).onopen());
    send() { calls.push("send"); }
    close() { calls.push("close"); }
  };
  connect("unused")`;

function has(page: Page, items: number): Promise<boolean> {
  return until(() => page.evaluate<boolean>(`replica.value.todos.length === ${items}`));
}

test("the CRDT guide's devices converge through its server, and keep their edits and actors across restarts", async (t) => {
  const cwd = installed.directory;
  const startServer = async (SAVE_MS: string): Promise<Program> => {
    const variables = { HOST: host, SAVE_MS };
    const program = new Program(process.execPath, ["sync-server.ts"], variables, { cwd });
    t.after(() => program.killed());
    await program.prints(/listening/);
    return program;
  };
  /** Opens a tab, and adds one item in it. */
  const edit = async (profile: BrowserContext): Promise<Page> => {
    const page = await openDevice(profile);
    await page.evaluate(`connect("ws://${host}:8080"); ${ADD_ITEM}`);
    return page;
  };

  const first = await startServer("3600000");
  const phone = await newProfile(t);
  const [staying, leaving] = [await edit(phone), await edit(phone)];
  await has(staying, 2);
  const actor = await leaving.evaluate("replica.actor");
  assert.notEqual(await staying.evaluate("replica.actor"), actor);
  await leaving.close();
  await until(() => staying.evaluate<boolean>("navigator.locks.query().then(({ held }) => held.length === 1)"));
  assert.equal(await (await edit(phone)).evaluate("replica.actor"), actor);
  await has(staying, 3);
  await phone.close();
  // A connection that never says anything must not hold up the shutdown.
  await once(
    connect(8080, host).on("error", () => {}),
    "connect",
  );
  assert.equal(await first.terminate(), 0);

  const laptop = await newProfile(t);
  await edit(laptop);
  const offline = await edit(laptop);
  await has(offline, 2);
  const savedBytes = () => fs.statSync(path.join(cwd, "todos.bin")).size;
  const atShutdown = savedBytes();
  await startServer("50");
  await has(offline, 5);
  await until("the server saves while it runs", () => savedBytes() > atShutdown);
});

test("the CRDT guide's device shows another tab's offline edit, and gives up a silent connection", async (t) => {
  const profile = await newProfile(t);
  await profile.clock.install();
  const staying = await openDevice(profile);
  await (await openDevice(profile)).evaluate(ADD_ITEM);
  await has(staying, 1);
  await staying.evaluate(CONNECT_TO_SILENCE);
  await profile.clock.runFor(70_000);
  assert.ok(await staying.evaluate("calls.includes('close')"));
  await staying.evaluate("calls.length = 0; lastSocket.onclose({})");
  await profile.clock.runFor(70_000);
  assert.ok(await staying.evaluate("!calls.includes('close')"), "the next connection gets more time");
});

test("the CRDT guide's device sends nothing while its quota is used up, and reloads when its data is cleared", async (t) => {
  const profile = await newProfile(t);
  const origin = `http://${host}:8000`;
  const session = await profile.newCDPSession(await profile.newPage());
  await session.send("Storage.overrideQuotaForOrigin", { origin, quotaSize: 100_000 });
  const page = await openDevice(profile);
  await page.evaluate(`const title = Array.from({ length: 30_000 }, Math.random).join();
    replica.mutate(({ todos }) => todos.push().title.set(title));
    ${CONNECT_TO_SILENCE}`);
  await assert.rejects(page.evaluate("replica.saved()"), /not saved yet.*quota/i);
  assert.deepEqual(await page.evaluate("calls"), []);
  await session.send("Storage.overrideQuotaForOrigin", { origin });
  await until("the device sends", () => page.evaluate<boolean>("calls.includes('send')"));
  await has(await openDevice(profile), 1);

  const cleared = { origin, storageTypes: "indexeddb" };
  await Promise.all([page.waitForEvent("load"), session.send("Storage.clearDataForOrigin", cleared)]);
  const fresh = await openDevice(profile);
  await has(fresh, 0);
  await Promise.all([fresh.waitForEvent("load"), page.evaluate(`void indexedDB.deleteDatabase("quorate-crdt/todos")`)]);
});

/** An expression for 200 kB of text that stays large when the browser compresses it. */
const LARGE_TEXT = "Array.from({ length: 10_000 }, Math.random).join()";

test("large values in IndexedDB are read back every time", async (t) => {
  const profile = await diskProfile(t, "large");
  const page = await openDevice(profile);
  await t.test("a replica of 10,000 items, in an open tab and in new ones", async () => {
    await (
      await openDevice(profile)
    ).evaluate(`replica.mutate(({ todos }) => {
      for (let i = 0; i < 10_000; i++) todos.push().title.set(crypto.randomUUID());
    }); replica.saved()`);
    const count = "replica.saved().then(() => replica.root.todos.length)";
    assert.equal(await page.evaluate(count), 10_000);
    for (let i = 0; i < 4; i++) assert.equal(await (await openDevice(profile)).evaluate(count), 10_000);
  });
  await t.test("a member's log", async () => {
    const intact = await page.evaluate(`(async () => {
      const [storage, text] = [indexedDbStorage("member"), ${LARGE_TEXT}];
      await storage.open();
      await storage.write(1, new TextEncoder().encode(text));
      let intact = 0;
      for (let i = 0; i < 10; i++)
        for await (const [, block] of storage.read()) if (new TextDecoder().decode(block) === text) intact++;
      return intact;
    })()`);
    assert.equal(intact, 10);
  });
  await t.test("a document that is edited while two loads compact it", async () => {
    const isIntact = await page.evaluate(`(async () => {
      const copy = await indexedDbDocumentStorage().open("notes");
      const [written, loaded] = [new Y.Doc(), new Y.Doc()];
      written.on("update", (update) => copy.add(update));
      written.getText().insert(0, ${LARGE_TEXT});
      for (let i = 0; i < 120; i++) written.getText().insert(i, "x");
      await Promise.all([copy.load(), written.getText().insert(0, "y"), copy.load(), written.getText().insert(0, "z")]);
      Y.applyUpdate(loaded, await copy.load());
      return loaded.getText().toString() === written.getText().toString();
    })()`);
    assert.ok(isIntact);
    assert.ok((await page.evaluate<number>(countUpdates("quorate-documents/notes"))) <= 3, "it was compacted");
  });
});

test("a document's storage reports an update that IndexedDB could not commit", async (t) => {
  const profile = await newProfile(t);
  const session = await profile.newCDPSession(await profile.newPage());
  await session.send("Storage.overrideQuotaForOrigin", { origin: `http://${host}:8000`, quotaSize: 100_000 });
  const add = `indexedDbDocumentStorage().open("notes").then((copy) => copy.add(new TextEncoder().encode(${LARGE_TEXT}.repeat(5))))`;
  await assert.rejects((await openDevice(profile)).evaluate(add), /quota/i);
});

test("the catch-ups in IndexedDB add little to the work of a tab that opens or wakes with 10,000 items", async (t) => {
  const page = await openDevice(await newProfile(t));
  // The state is made of maps, so the number of loops over a map measures the work without a clock.
  const [withOne, withAll, isEqual] = await page.evaluate<[number, number, boolean]>(`(async () => {
    const schema = crdt.list(crdt.map({ title: crdt.lww.string }));
    const server = new crdt.Replica(schema, "server");
    server.mutate((items) => { for (let i = 0; i < 10_000; i++) items.push().title.set("item " + i); }, Date.now());
    let stored = await crdt.openStoredReplica(schema, "board");
    stored.merge(server.encode());
    await stored.saved();
    // Like a tab that was frozen, this replica finds all the catch-ups in the log at once.
    const behind = await crdt.openStoredReplica(schema, "board");
    const loopsAfter = async (catchUps) => {
      for (let i = 0; i < catchUps; i++) {
        server.mutate((items) => (i % 2 ? items.remove(i) : items.at(i).title.set("changed")), Date.now());
        stored.merge(server.encode(stored.version));
      }
      let loops = 0;
      Map.prototype[Symbol.iterator] = function () { loops++; return this.entries(); };
      await stored.close();
      await behind.saved();
      stored = await crdt.openStoredReplica(schema, "board");
      Map.prototype[Symbol.iterator] = Map.prototype.entries;
      return loops;
    };
    const [withOne, withAll] = [await loopsAfter(1), await loopsAfter(100)];
    return [withOne, withAll, new Set([stored, behind, server].map(({ value }) => JSON.stringify(value))).size === 1];
  })()`);
  assert.ok(isEqual);
  assert.ok(withAll < 2 * withOne, `${withAll} loops, and ${withOne} after one catch-up`);
});

test("a stored replica calls onFatal if its connection to IndexedDB was closed without an event", async (t) => {
  const page = await openDevice(await newProfile(t));
  await page.evaluate(`const { transaction } = IDBDatabase.prototype;
    IDBDatabase.prototype.transaction = function (...all) { return transaction.apply((window.database = this), all); };
    replica.saved()`);
  await Promise.all([page.waitForEvent("load"), page.evaluate(`database.close(); ${ADD_ITEM}`)]);
});

test("the CRDT guide's logout ends the session before any tab reloads, and empties IndexedDB", async (t) => {
  const profile = await newProfile(t);
  const [page, other] = [await openDevice(profile), await openDevice(profile)];
  await page.evaluate(`${ADD_ITEM}; replica.saved()`);
  const requests: string[] = [];
  page.on("request", (request) => requests.push(new URL(request.url()).pathname));
  let wasOtherOpen = false;
  await page.route("**/login", (route) => route.fulfill({ body: "Log in" }));
  await page.route("**/logout", async (route) => {
    wasOtherOpen = await other.evaluate<boolean>("replica.saved().then(() => true)").catch(() => false);
    await route.fulfill({ body: "" });
  });
  await Promise.all([page.waitForEvent("load"), other.waitForEvent("load"), page.evaluate("void logOut()")]);
  assert.deepEqual(requests, ["/logout", "/login"]);
  assert.ok(wasOtherOpen);
  assert.deepEqual(await page.evaluate("indexedDB.databases()"), []);
});

/**
 * Adds items until `isOver` is set, and passes their titles to `confirmSaved`. The titles are long, to cause
 * compactions.
 */
const KEEP_ADDING = `void (window.adding = (async () => {
  while (!window.isOver) {
    const titles = [crypto.randomUUID(), crypto.randomUUID()];
    for (const title of titles) replica.mutate(({ todos }) => todos.push().title.set(title.padEnd(1000)));
    await replica.saved();
    void confirmSaved(titles);
  }
})())`;
const TITLES = "replica.saved().then(() => replica.value.todos.map(({ title }) => title.trim()))";

function countUpdates(database: string): string {
  return `new Promise((resolve) => indexedDB.open("${database}").onsuccess = ({ target }) =>
    target.result.transaction("updates").objectStore("updates").count().onsuccess = ({ target }) => resolve(target.result))`;
}

test("a stored replica loses no saved edit while its tabs crash, close and hang, and the browser is killed", async (t) => {
  const confirmed: string[] = [];
  const launch = async (): Promise<BrowserContext> => {
    const launched = await diskProfile(t, "profile");
    await launched.exposeFunction("confirmSaved", (titles: string[]) => confirmed.push(...titles));
    return launched;
  };
  let profile = await launch();
  const startTab = async (): Promise<Page> => {
    const page = await openDevice(profile);
    await page.evaluate(KEEP_ADDING);
    return page;
  };
  const progress = (goal = confirmed.length + 30) => until("the tabs save", () => confirmed.length >= goal, 60_000);
  let tabs = await Promise.all(NAMES.map(startTab));
  for (const fate of ["crash", "close", "crash"]) {
    await progress();
    const victim = tabs.shift()!;
    if (fate === "crash") {
      const session = await profile.newCDPSession(victim);
      // A tab that has crashed never answers the command.
      void session.send("Page.crash").catch(() => {});
      await victim.waitForEvent("crash");
    } else await victim.close();
    await until(() => tabs[0]!.evaluate<boolean>("navigator.locks.query().then(({ held }) => held.length === 2)"));
    tabs.push(await startTab());
  }
  const hanging = await profile.newCDPSession(tabs[0]!);
  await hanging.send("Debugger.enable");
  const paused = new Promise((resolve) => hanging.once("Debugger.paused", resolve));
  // The tab stops in a task of its own, as it does when the browser freezes it or the application loops. The command
  // `Debugger.pause` could also stop it between two of our statements, with a transaction that is only half written.
  void hanging.send("Runtime.evaluate", { expression: "setTimeout(() => { debugger; })" }).catch(() => {});
  await paused;
  await progress();

  const { processInfo } = await (await profile.browser()!.newBrowserCDPSession()).send("SystemInfo.getProcessInfo");
  process.kill(processInfo.find(({ type }) => type === "browser")!.id, "SIGKILL");
  await profile.waitForEvent("close");
  profile = await launch();
  tabs = await Promise.all(NAMES.map(startTab));
  await progress();
  for (const tab of tabs) await tab.evaluate("window.isOver = true; adding");

  const reader = await openDevice(profile);
  const titles = await reader.evaluate<string[]>(TITLES);
  for (const tab of tabs) assert.deepEqual(await tab.evaluate(TITLES), titles);
  assert.deepEqual(
    confirmed.filter((title) => !titles.includes(title)),
    [],
  );
  assert.equal(await reader.evaluate("replica.version.size"), 3, "nine tabs have shared three actors");
  assert.ok(
    (await reader.evaluate<number>(countUpdates("quorate-crdt/todos"))) < titles.length,
    "the log was compacted",
  );
});

test("the CRDT guide's server sends heartbeats, which keep an idle device connected", async (t) => {
  const code = filesOf("docs/guides/crdts.md").get("sync-server.ts")!;
  const file = installed.write("hurried-server.ts", code.replace("15_000", "50"));
  const variables = { HOST: host, DATA_FILE: "idle.bin" };
  const program = new Program(process.execPath, [file], variables, { cwd: installed.directory });
  t.after(() => program.killed());
  await program.prints(/listening/);
  const profile = await newProfile(t);
  await profile.clock.install();
  const page = await openDevice(profile);
  const errors: Error[] = [];
  page.on("pageerror", (error) => errors.push(error));
  await page.evaluate(`window.heard = window.closes = 0;
    window.WebSocket = class extends WebSocket {
      listening = this.addEventListener("message", () => heard++);
      close() { closes++; }
    };
    connect("ws://${host}:8080")`);
  for (let round = 0; round < 5; round++) {
    await page.evaluate("heard = 0");
    await until("a heartbeat arrives", () => page.evaluate<boolean>("heard > 0"));
    await profile.clock.runFor(20_000);
  }
  assert.equal(await page.evaluate("closes"), 0);
  assert.deepEqual(errors, []);
});
