/** The packed package in Chromium: the example of three tabs, built from its guide, offline sync, and the conformance suites. */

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
import { InstalledPackage, ROOT, TYPESCRIPT_OPTIONS } from "./installed-package.ts";

const GUIDE = "docs/guides/browser-tabs.md";
const NAMES = ["a", "b", "c"];
const host = ownAddress();
const installed = new InstalledPackage();
let browser: Browser | undefined;
let server: Program | undefined;

before(async () => {
  await installed.install();
  for (const [file, heading] of [
    ["index.html", "The page"],
    ["page.ts", "The member"],
  ] as const) {
    const code = exampleOf(heading, GUIDE);
    assert.equal(code, fs.readFileSync(path.join(ROOT, "examples/tabs", file), "utf8"), `the guide shows ${file}`);
    installed.write(file, code);
  }
  for (const [file, code] of filesOf("docs/guides/crdts.md")) installed.write(file, code);
  await build({
    absWorkingDir: installed.directory,
    stdin: { contents: `export * from "./store.ts"; export * from "./device.ts";`, resolveDir: installed.directory },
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
    if (!relays.has(url)) relays.set(url, webSocketRelay());
    relays.get(url)!(socket);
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
    const variables = { HOST: host, SAVE_MS, NODE_OPTIONS: TYPESCRIPT_OPTIONS };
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

/** Adds items until `isOver` is set, and passes their titles to `confirmSaved`. The titles are long, to cause compactions. */
const KEEP_ADDING = `void (window.adding = (async () => {
  while (!window.isOver) {
    const titles = [crypto.randomUUID(), crypto.randomUUID()];
    for (const title of titles) replica.mutate(({ todos }) => todos.push().title.set(title.padEnd(1000)));
    await replica.saved();
    void confirmSaved(titles);
  }
})())`;
const TITLES = "replica.saved().then(() => replica.value.todos.map(({ title }) => title.trim()))";
const COUNT_UPDATES = `new Promise((resolve) => indexedDB.open("quorate-crdt/todos").onsuccess = ({ target }) =>
  target.result.transaction("updates").objectStore("updates").count().onsuccess = ({ target }) => resolve(target.result))`;

test("a stored replica loses no saved edit while its tabs crash, close and hang, and the browser is killed", async (t) => {
  const confirmed: string[] = [];
  const launch = async (): Promise<BrowserContext> => {
    const options = { executablePath: CHROMIUM, args: ["--no-sandbox"] };
    const launched = await chromium.launchPersistentContext(path.join(installed.directory, "profile"), options);
    t.after(() => launched.close());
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
  await Promise.all([new Promise((paused) => hanging.once("Debugger.paused", paused)), hanging.send("Debugger.pause")]);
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
  assert.ok((await reader.evaluate<number>(COUNT_UPDATES)) < titles.length, "the log was compacted");
});

test("the CRDT guide's server sends heartbeats, which keep an idle device connected", async (t) => {
  const code = filesOf("docs/guides/crdts.md").get("sync-server.ts")!;
  const file = installed.write("hurried-server.ts", code.replace("15_000", "50"));
  const variables = { HOST: host, DATA_FILE: "idle.bin", NODE_OPTIONS: TYPESCRIPT_OPTIONS };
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
