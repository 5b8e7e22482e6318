/** Runs `examples/editor` as its README describes, with three instances and with users in real browsers. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";

import { NODE_PORTS, PORT_BASE } from "@quorate/testkit/addresses";
import { CHROMIUM } from "@quorate/testkit/peers/installed";
import { run } from "@quorate/testkit/programs";
import { DEADLINE_MS, until } from "@quorate/testkit/wait";
import type { Pool } from "pg";
import { type Browser, chromium, type Page, type WebSocketRoute } from "playwright-core";

import { COMMAND_MS, ROOT } from "../package/installed-package.ts";
import type { Application } from "./applications.fixture.ts";

const COPIES = [0, 1, 2];
/** The text of the editor, without the names at the carets. */
export const TEXT = `document.querySelector("#editor .tiptap").editor.getText({ blockSeparator: "|" })`;

/** Copies the example into the application's folder, and bundles its page. */
export async function buildExample(application: Application): Promise<void> {
  fs.cpSync(path.join(ROOT, "examples/editor"), application.directory, {
    recursive: true,
    filter: (file) => !/editor\/(node_modules|data)$/.test(file),
  });
  const built = await run("npm", ["run", "prestart", "--prefix", application.directory], "", COMMAND_MS);
  assert.equal(built.status, 0, built.stderr);
}

export async function launchBrowser(t: TestContext): Promise<Browser> {
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
  t.after(() => browser.close());
  return browser;
}

export async function useExample(t: TestContext, application: Application): Promise<void> {
  await buildExample(application);
  const { host } = application;
  const CLUSTER = COPIES.map((at) => `n${at}=${host}:${PORT_BASE + 1 + at * NODE_PORTS}`).join();
  const start = (at: number): Promise<void> => {
    const variables = { NAME: `n${at}`, PORT: `${3000 + at}`, CLUSTER };
    return application.start(`n${at}`, [process.execPath, "server.ts"], variables);
  };
  await Promise.all(COPIES.map(start));
  const browser = await launchBrowser(t);
  const open = (user: string, at: number) => logIn(browser, `http://${host}:${3000 + at}`, user);
  const [ann, bob] = await Promise.all([open("ann", 0), open("bob", 1)]);
  const shows = (text: string, ...pages: Page[]) =>
    until(`all show ${text}`, async () => {
      for (const page of pages) assert.equal(await page.evaluate(TEXT), text);
      return true;
    });

  await t.test("a note that two people open together has its template once", async () => {
    await shows("Untitled|", ann, bob);
  });
  const [title, line] = [" plan for the harbour festival", "Order lanterns and book the ferry"];
  await t.test("two people type at different nodes while one is killed", async () => {
    await Promise.all([ann.click("#editor h1"), bob.click("#editor p")]);
    await ann.keyboard.press("End");
    const typing = [ann.keyboard.type(title, { delay: 80 }), bob.keyboard.type(line, { delay: 80 })];
    await until(async () => (await ann.evaluate<string>(TEXT)).includes("Order"));
    await application.kill("n1");
    await bob.getByText("Offline").waitFor();
    await Promise.all([...typing, start(1)]);
    await shows(`Untitled${title}|${line}`, ann, bob);
    await ann.locator("#editor p .collaboration-carets__label", { hasText: "bob" }).waitFor();
    await bob.locator("#editor h1 .collaboration-carets__label", { hasText: "ann" }).waitFor();
  });
  const guest = await open("guest", 2);
  await t.test("a reader at a third node finds the note by a word", async () => {
    await guest.getByText("Read only").waitFor();
    assert.equal((await guest.request.get(`http://${host}:3002/documents/welcome?as=versions`)).status(), 403);
    await guest.fill("#words", "ferries");
    await guest.locator("#notes mark", { hasText: "ferry" }).waitFor();
  });
  await t.test("the history names the authors, shows a version and restores it", async () => {
    await ann.getByLabel("Name this version").fill("First draft");
    await ann.getByText("Keep").click();
    const version = bob.locator("#versions button", { hasText: "First draft" });
    await version.waitFor();
    const history = await bob.innerText("#versions");
    assert.ok(history.includes("ann") && history.includes("bob"), history);
    await bob.keyboard.type(" twice");
    await shows(`Untitled${title}|${line} twice`, ann, guest);
    await version.click();
    await bob.locator("#version").getByText(line, { exact: true }).waitFor();
    await bob.click("#restore");
    await shows(`Untitled${title}|${line}`, ann, bob, guest);
  });
  await t.test("a deleted note stays deleted, although Tiptap fills it by itself and one tab was away", async () => {
    const [url, plan] = [`http://${host}:3000`, "?note=plan"];
    const [here, there, away] = await Promise.all(
      [0, 2, 1].map((at) => logIn(browser, `http://${host}:${3000 + at}/${plan}`, "bob")),
    );
    await application.kill("n1");
    await away!.click("#editor p");
    await away!.keyboard.type("offline");
    await here!.on("dialog", (dialog) => void dialog.accept()).click("#delete");
    await start(1);
    for (const page of [here!, there!, away!]) {
      await page.getByText("Deleted").waitFor();
      assert.equal(await page.innerText("#editor"), "");
    }
    await there!.reload();
    await there!.getByText("Deleted").waitFor();
    assert.equal((await here!.request.get(`${url}/documents/plan`)).status(), 404);
  });
  await t.test("logging out ends the access of an editor at another node", async () => {
    const other = await open("ann", 2);
    await ann.click("#logout");
    await other.getByText("Log in").waitFor();
    assert.equal((await fetch(`http://${host}:3002/documents/welcome?as=text`)).status, 401);
  });
}

/** Takes one browser through outages of its connection, its login and the database. */
export async function useThroughOutages(t: TestContext, application: Application, db: Pool): Promise<void> {
  await buildExample(application);
  await application.start("app", [process.execPath, "server.ts"], { PORT: "3000" });
  const [browser, url] = [await launchBrowser(t), `http://${application.host}:3000`];
  const [ann, bob] = [
    await logIn(browser, `${url}/?note=outages`, "ann"),
    await logIn(browser, `${url}/?note=outages`, "bob"),
  ];
  const reachesBob = (text: string) =>
    until(`Bob sees ${text}`, async () => (await bob.evaluate<string>(TEXT)).includes(text));
  /** Opens the note, cuts off its WebSocket and its requests for documents, and types. Returns what ends the outage. */
  const typeOffline = async (text: string): Promise<() => void> => {
    let isOffline = false;
    const sockets: WebSocketRoute[] = [];
    await ann.routeWebSocket(/documents/, (socket) => {
      if (isOffline) return socket.close();
      socket.connectToServer();
      return void sockets.push(socket);
    });
    await ann.route("**/documents/**", (route) => (isOffline ? route.abort() : route.continue()));
    await ann.goto(`${url}/?note=outages`);
    await ann.click("#editor [contenteditable=true] p");
    isOffline = true;
    for (const socket of sockets) await socket.close();
    await ann.locator("#status", { hasText: "Offline" }).waitFor();
    await ann.keyboard.type(text);
    return () => (isOffline = false);
  };

  await t.test("what was typed offline arrives after the user has opened a new note", async () => {
    const goOnline = await typeOffline("before New");
    await ann.click("#new");
    await ann.waitForURL((address) => !address.search.includes("outages"));
    goOnline();
    await reachesBob("before New");
    await ann.getByText("Saved").waitFor();
  });
  await t.test("what was typed offline arrives after the user has had to log in again", async () => {
    const goOnline = await typeOffline("before the login");
    await db.query("DELETE FROM logins WHERE name = 'ann'");
    goOnline();
    await ann.fill("#login [name=name]", "ann");
    await ann.fill("#login [name=password]", "ann");
    await ann.getByText("Log in").click();
    await reachesBob("before the login");
    await until(async () => (await ann.evaluate("localStorage.length")) === 0);
  });
  await t.test("a failing database is not taken for an ended login", async () => {
    await db.query("ALTER TABLE logins RENAME TO unavailable");
    await ann.reload();
    await ann.getByText("The server is not available").waitFor();
    assert.equal(await ann.isVisible("#login"), false);
    await db.query("ALTER TABLE unavailable RENAME TO logins");
    await ann.getByText("Saved").waitFor();
  });
  await t.test("once the first note is deleted, the start page leads to another", async () => {
    await ann.goto(url);
    await ann.locator("#editor h1").waitFor();
    await ann.on("dialog", (dialog) => void dialog.accept()).click("#delete");
    await ann.waitForURL(/note=/);
    await bob.goto(url);
    await bob.waitForURL(/note=/);
    await bob.locator("#editor h1").waitFor();
  });
}

export async function logIn(browser: Browser, url: string, user: string): Promise<Page> {
  const page = await (await browser.newContext()).newPage();
  // Use a generous timeout, because the machine may be busy and this test does not measure time.
  page.setDefaultTimeout(2 * DEADLINE_MS);
  page.on("pageerror", (error) => assert.fail(`${user}: ${error.stack}`));
  await page.goto(url);
  await page.fill("#login [name=name]", user);
  await page.fill("#login [name=password]", user);
  await page.getByText("Log in").click();
  await page.locator("#editor h1").waitFor();
  return page;
}
