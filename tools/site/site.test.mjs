/**
 * The built site, below a base path: its links, and its pages in a headless Chromium. `npm run test:peers -- site:`
 * runs this file.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { createRequire } from "node:module";
import { after, before, test } from "node:test";

import axe from "axe-core";
import { chromium } from "playwright-core";

import { PROTOCOLS } from "../../apps/web/dist/protocols/catalogue.js";
import { STORIES } from "../../apps/web/dist/stories/catalogue.js";
import { CHROMIUM, peerFile } from "../../tests/testkit/dist/peers/installed.js";
import { buildSite, PAGES, SERVED, serveSite } from "./build.mjs";
import { entryPoints } from "./entry-points.mjs";
import { documents, sidebar } from "./pages.mjs";

const BASE = "/some/where/";
let server, browser;

before(async () => {
  await buildSite(BASE);
  server = await serveSite(0);
  browser = await chromium.launch({ executablePath: CHROMIUM });
});

after(async () => {
  await browser?.close();
  await server?.close();
});

test("each link within the site leads to a file and to its anchor", () => {
  const { broken, successful } = checkLinks(`${SERVED}/**/*.html`);
  assert.deepEqual(broken, []);
  assert.ok(successful > 1000);
});

test("the check finds a missing page, a missing anchor, and a link without the base path", () => {
  const wrong = [`${BASE}no-page.html`, `${BASE}api/#no-anchor`, "/guarantees.html"];
  const links = [...wrong, `${BASE}contents.html#tasks`].map((href) => `<a href="${href}">link</a>`);
  writeFileSync("tools/site/dist/broken.html", links.join("\n"));
  const { broken, successful } = checkLinks("tools/site/dist/broken.html");
  assert.equal(broken.length, wrong.length);
  assert.equal(successful, 1);
});

test("docs/README.md lists each page of docs/, so that the sidebar has it", () => {
  const listed = new Set(sidebar().flatMap(({ items }) => items.map(({ link }) => link)));
  const missing = documents()
    .filter((file) => file !== "docs/README.md")
    .filter((file) => !listed.has(file.slice("docs".length)));
  assert.deepEqual(missing, []);
});

test("the API reference has each export of each entry point", () => {
  for (const { name, page } of entryPoints()) {
    const text = readFileSync(`${PAGES}/${page}`, "utf8").replaceAll("\\_", "_");
    const missing = Object.keys(createRequire(import.meta.url)(name)).filter(
      (each) => !new RegExp(`^## .*\\b${each}\\b`, "m").test(text),
    );
    assert.deepEqual(missing, [], name);
  }
});

test("search finds a guide, and leads by keyboard to a call with its docstring", async (t) => {
  const page = await open(t, "");
  await page.getByRole("button", { name: "Search" }).click();
  await page.getByRole("searchbox").fill("zoo.cfg");
  await page.getByRole("option", { name: /Replace ZooKeeper/ }).waitFor();
  assert.deepEqual(await violations(page), []);
  await page.getByRole("searchbox").fill("parseSequencer");
  await page.getByRole("option", { name: /parseSequencer/, selected: true }).waitFor();
  await page.keyboard.press("Enter");
  await page.waitForURL(`**${BASE}api/quorate.chubby.html#parsesequencer`);
  await page.getByText("parseSequencer(text: string): Sequencer | undefined").waitFor();
  await page.getByText('parseSequencer("exclusive@17/locks/backup")').waitFor();
});

test("a search for a common task lists its page for users first", async (t) => {
  const page = await open(t, "");
  await page.getByRole("button", { name: "Search" }).click();
  for (const [words, expected] of [
    ["cron", "guides/cron-job.html"],
    ["troubleshooting", "troubleshooting.html"],
    ["leader election", "guides/leader-election.html"],
    ["install", "start/package.html"],
    ["distributed lock", "guides/distributed-lock.html"],
    ["how do I run a cron job", "guides/cron-job.html"],
    ["rate limit", "guides/rate-limiting.html"],
    ["getting started", "start/package.html"],
  ]) {
    // Wait for the previous results to go, because they would be taken for the new ones.
    await page.getByRole("searchbox").fill("");
    const first = page.getByRole("option").first();
    await first.waitFor({ state: "detached" });
    await page.getByRole("searchbox").fill(words);
    assert.equal((await first.getAttribute("href")).split("#")[0], BASE + expected, words);
  }
});

test("the search index is small, and has no source files and no notes from their folders", () => {
  const chunks = path.join(SERVED, BASE, "assets/chunks");
  const index = readFileSync(
    path.join(
      chunks,
      readdirSync(chunks).find((name) => name.includes("SearchIndexroot")),
    ),
    "utf8",
  );
  assert.ok(index.length < 1_300_000, `${index.length} bytes`);
  assert.match(index, /guides\/distributed-lock\.html/);
  assert.doesNotMatch(index, /\.(ts|mjs)\.html/);
  // The kernel's contract and the client's guide are in the sidebar, so the search has them.
  const notes =
    /source\/(?!protocols\/kernel\/PROTOCOL|libraries\/client\/)(protocols|services|libraries|lab|tests)\/[^"]*/;
  assert.equal(notes.exec(index)?.[0], undefined);
});

for (const viewport of [
  { width: 1366, height: 768 },
  { width: 390, height: 844 },
]) {
  test(`at ${viewport.width} px, the home page begins with the install line, and is one main landmark`, async (t) => {
    const page = await open(t, "", { viewport });
    const { y, height } = await page.locator(".line", { hasText: "npm install git+" }).boundingBox();
    assert.ok(y + height < viewport.height);
    assert.doesNotMatch(await page.getByRole("main").innerText(), /npm (start|test|run)/);
    await page.evaluate(axe.source);
    const landmarks = await page.evaluate("axe.run({ runOnly: ['landmark-one-main', 'landmark-main-is-top-level'] })");
    assert.deepEqual(landmarks.violations, []);
  });
}

test("in the home page's picture, one instance at a time has the lock, and a crash skips no invoice", async (t) => {
  const page = await open(t, "");
  const states = () => page.locator(".lock-run .state").allTextContents();
  await page.clock.install();
  await page.clock.pauseAt(Date.now() + 60_000);
  // The reader prefers reduced motion, so the picture waits for this click.
  await page.getByRole("button", { name: "Play" }).click();
  const seen = new Set();
  while ((await page.locator(".invoice").count()) < 5) {
    await page.clock.runFor(1_000);
    const now = await states();
    assert.ok(now.filter((state) => state === "has the lock").length <= 1);
    for (const state of now) seen.add(state);
  }
  assert.deepEqual(seen, new Set(["waits", "has the lock", "done", "crashed"]));
  assert.deepEqual(await page.locator(".invoice .number").allTextContents(), ["1", "2", "3", "4", "5"]);
});

test("each story ends with links to its introduction, which links back, and to its tasks", async (t) => {
  const page = await open(t, "");
  for (const { name, introduction, tasks } of STORIES) {
    await page.goto(`${server.origin}${BASE}lab/index.html#story/${name}/99`);
    await page.waitForSelector(`#to-quiz[href$='/${STORIES.find((each) => each.name === name).protocols[0]}']`);
    const links = await page.locator(".onward a:not([href^='#'])").evaluateAll((all) => all.map((a) => a.pathname));
    assert.deepEqual(
      links,
      [introduction, ...Object.keys(tasks)].map((each) => `${BASE}${each}.html`),
    );
    const [first] = links.map((link) => readFileSync(path.join(SERVED, link), "utf8"));
    assert.ok(first.includes(`#story/${name}"`), name);
  }
});

test("the site and the lab link to each other, and share their colours, their type and the choice of dark", async (t) => {
  const page = await open(t, "", { colorScheme: "light" });
  const look = () => {
    return page.locator("body").evaluate((body) => {
      const { color, backgroundColor, fontFamily } = body.ownerDocument.defaultView.getComputedStyle(body);
      return { color, backgroundColor, fontFamily };
    });
  };
  await page.locator(".VPNavBarAppearance").getByRole("switch").click();
  await page.waitForSelector("html.dark");
  const site = await look();
  await page.getByRole("banner").getByRole("link", { name: "Lab" }).click();
  await page.waitForSelector("main.stories");
  assert.deepEqual(await look(), site);
  await page.getByRole("link", { name: "Quorate: home page" }).click();
  await page.waitForURL(server.origin + BASE);
});

test("the API reference links each error code to its entry on the troubleshooting page", () => {
  const text = readFileSync(`${PAGES}/api/quorate.md`, "utf8");
  assert.match(text, /`lost`: .*\]\(\.\.\/troubleshooting\.md#lost\)/);
  assert.doesNotMatch(text, /See docs\/troubleshooting/);
});

test("hovering over a name shows its type and its docstring, also in a block that continues its page", async (t) => {
  const page = await open(t, "guides/distributed-lock.html");
  const popup = page.getByRole("tooltip");
  await page.locator("pre").getByText("tryLock", { exact: true }).hover();
  assert.match(await popup.innerText(), /^tryLock\(name: string, [^]*: Promise<Tried<string>>\s+Like lock, but/);
  assert.deepEqual(await violations(page), []);
  await page.keyboard.press("Escape");
  await popup.waitFor({ state: "hidden" });
});

test("no popup is in the way while the mouse selects code", async (t) => {
  const page = await open(t, "guides/distributed-lock.html");
  const names = page.locator("pre [data-type]");
  await names.first().hover();
  await page.mouse.down();
  assert.ok(await page.getByRole("tooltip").isHidden());
  await names.nth(3).hover();
  assert.ok(await page.getByRole("tooltip").isHidden());
});

test("each protocol of the lab runs within a page under Protocols", async (t) => {
  const page = await open(t, "protocols/raft.html");
  const shown = new Set();
  for (const { text, link } of sidebar().find((group) => group.text === "Protocols").items) {
    await page.locator(".VPSidebar").getByRole("link", { name: text, exact: true }).click();
    // The theme derives a CSS class from the page's path, so this selects only the current page's frames.
    const labs = page.locator(`.${path.join(BASE, link.replace(".md", "")).replaceAll("/", "_")} iframe`);
    await labs.first().waitFor();
    for (const lab of await labs.all()) {
      await lab.scrollIntoViewIfNeeded();
      await lab.contentFrame().locator(".picture > *").first().waitFor();
      shown.add((await lab.getAttribute("src")).split("#")[1]);
    }
  }
  assert.deepEqual(shown, new Set(PROTOCOLS.map(({ name }) => name)));
});

for (const [colorScheme, width] of [
  ["light", 1366],
  ["dark", 390],
]) {
  test(`each kind of page fits ${width} px, and has no serious violation of axe when ${colorScheme}`, async (t) => {
    const page = await open(t, "", { colorScheme, viewport: { width, height: 800 } });
    for (const name of [
      "",
      "start/which-protocol.html",
      "protocols/raft.html",
      "guides/chubby.html",
      "api/quorate.testing.html",
      "source/examples/order.ts.html",
    ]) {
      await go(page, name);
      assert.deepEqual(await violations(page), [], name);
      assert.ok((await page.evaluate("document.documentElement.scrollWidth")) <= width, name);
    }
  });
}

/** Checks the links in the given files with lychee. Links to other hosts are not followed. */
function checkLinks(files) {
  const flags = ["--offline", "--include-fragments", "--index-files=index.html", "--no-progress", "--format=json"];
  // In the lab's URLs, the part after `#` names a protocol instead of an anchor. The browser test opens each of them.
  flags.push("--remap", "(.*/lab/index.html).* $1");
  const lychee = peerFile("lychee", "env/bin/lychee");
  const { stdout } = spawnSync(lychee, [...flags, `--root-dir=${SERVED}`, files], {
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  const { error_map: errors, successful } = JSON.parse(stdout);
  const broken = Object.entries(errors).flatMap(([file, links]) => links.map(({ url }) => `${file}: ${url}`));
  return { broken, successful };
}

/**
 * Opens a page of the site. The test fails if the page has an error, misses a file, or sends a request outside the
 * site.
 */
async function open(t, name, options) {
  // Turn off animations, because axe could otherwise measure a colour in the middle of a transition.
  const usual = { viewport: { width: 1366, height: 800 }, reducedMotion: "reduce" };
  const page = await browser.newPage({ ...usual, ...options });
  // Use a generous timeout, because the machine may be busy and no test here measures time.
  page.setDefaultTimeout(120_000);
  const problems = [];
  page.on("pageerror", ({ message }) => problems.push(message));
  page.on("console", (line) => line.type() === "error" && problems.push(line.text()));
  page.on("request", (request) => request.url().startsWith(server.origin + BASE) || problems.push(request.url()));
  t.after(async () => {
    await page.close();
    assert.deepEqual(problems, []);
  });
  await go(page, name);
  return page;
}

async function go(page, name) {
  await page.goto(server.origin + BASE + name);
  await page.waitForFunction("document.querySelector('#app').__vue_app__");
}

/** Returns the page's accessibility violations. Frames are skipped, because the lab has its own tests. */
async function violations(page) {
  await page.evaluate(axe.source);
  const { violations } = await page.evaluate("axe.run({ iframes: false, resultTypes: ['violations'] })");
  return violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
}
