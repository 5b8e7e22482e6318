/** Serves the built web app, and opens it in a headless Chromium for tests. */

import { builtFile } from "@quorate/net/built-file";
import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import type { TestContext } from "node:test";
import { gzipSync } from "node:zlib";

import { CHROMIUM } from "@quorate/testkit/peers/installed";
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from "playwright-core";

const TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css",
  ".html": "text/html",
  ".js": "text/javascript",
  ".svg": "image/svg+xml",
};

export class ServedPage {
  /** Compressed bytes that the page has loaded. */
  loadedBytes = 0;
  /** The page's uncaught errors, and any requests that it made to other hosts. */
  readonly problems: string[] = [];
  private readonly server: http.Server;
  private browser: Browser | undefined;

  constructor() {
    this.server = http.createServer(({ url = "/" }, response) => {
      const name = path.basename(url.split("?")[0]!) || "index.html";
      const body = fs.readFileSync(builtFile(`site/${name}`));
      this.loadedBytes += gzipSync(body).length;
      response.writeHead(200, { "content-type": TYPES[path.extname(name)] });
      response.end(body);
    });
  }

  /** Opens a new page. All pages share one browser. */
  async open(hash: string, options: BrowserContextOptions = {}): Promise<Page> {
    if (!this.server.listening) {
      await new Promise<void>((resolve) => this.server.listen(0, "127.0.0.1", resolve));
    }
    const { port } = this.server.address() as AddressInfo; // Safe: the server listens on a TCP port.
    this.browser ??= await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
    const page = await this.browser.newPage({ viewport: { width: 1280, height: 900 }, ...options });
    // The timeout is generous because the machine may be busy, and no test depends on timing.
    page.setDefaultTimeout(120_000);
    // The app picks a random seed for each new run. Fix `Math.random` so that the seed is always 7.
    await page.addInitScript("Math.random = () => 0.0065");
    page.on("pageerror", ({ message }) => this.problems.push(message));
    page.on("request", (request) => {
      if (new URL(request.url()).host !== `127.0.0.1:${port}`) this.problems.push(request.url());
    });
    await page.goto(`http://127.0.0.1:${port}/${hash}`);
    await page.waitForSelector("main");
    return page;
  }

  async close(): Promise<void> {
    await this.browser?.close();
    this.server.close();
  }
}

/** Opens a page in its own browser. The test fails if the page throws an error or contacts another host. */
export function pageFor(t: TestContext, hash: string): Promise<Page> {
  const served = new ServedPage();
  t.after(async () => {
    await served.close();
    assert.deepEqual(served.problems, []);
  });
  return served.open(hash);
}

/**
 * Navigates within the app and waits for `selector`, which must match an element that the previous view does not have.
 */
export async function visit(page: Page, address: string, selector: string): Promise<void> {
  await page.evaluate((hash) => (location.hash = hash), address);
  await page.waitForSelector(selector);
}

/**
 * Presses a key to advance virtual time until an element appears. Tests use this instead of Play, because a playing run
 * would keep moving while the test looks and clicks, especially on a busy machine.
 */
export async function advanceTo(element: Locator, key: string = "ArrowRight"): Promise<void> {
  for (let left = 300; (await element.count()) === 0; left--) {
    assert.ok(left > 0, `${element.toString()} is not shown`);
    // Send the key to the body, because the focused element might consume it.
    await element.page().dispatchEvent("body", "keydown", { key });
  }
}
