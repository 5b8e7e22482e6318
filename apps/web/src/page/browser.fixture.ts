/** The built page in a headless Chromium. */

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

import { CHROMIUM } from "@quorate/testkit/peers/installed";
import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type Locator,
  type Page,
} from "playwright-core";

import { SITE } from "../index.ts";

const TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css",
  ".html": "text/html",
  ".js": "text/javascript",
  ".svg": "image/svg+xml",
};

export class ServedPage {
  /** Compressed bytes that the page has loaded. */
  loadedBytes = 0;
  /** Errors of the page, and requests to other hosts. */
  readonly problems: string[] = [];
  private readonly server: http.Server;
  private browser: Browser | undefined;

  constructor() {
    this.server = http.createServer(({ url = "/" }, response) => {
      const name = path.basename(url.split("?")[0]!) || "index.html";
      const body = fs.readFileSync(path.join(fileURLToPath(SITE), name));
      this.loadedBytes += gzipSync(body).length;
      response.writeHead(200, { "content-type": TYPES[path.extname(name)] });
      response.end(body);
    });
  }

  /** Each call opens another page of the same browser. */
  async open(hash: string, options: BrowserContextOptions = {}): Promise<Page> {
    if (!this.server.listening) {
      await new Promise<void>((resolve) => this.server.listen(0, "127.0.0.1", resolve));
    }
    const { port } = this.server.address() as AddressInfo; // It listens on a port, not on a pipe.
    this.browser ??= await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
    const page = await this.browser.newPage({ viewport: { width: 1280, height: 900 }, ...options });
    // The machine may be busy, and nothing here depends on the time.
    page.setDefaultTimeout(120_000);
    // A new run has a random seed: here it is always 7.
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

/** A page in a browser of its own. The test fails if the page has problems. */
export function pageFor(t: TestContext, hash: string): Promise<Page> {
  const served = new ServedPage();
  t.after(async () => {
    await served.close();
    assert.deepEqual(served.problems, []);
  });
  return served.open(hash);
}

/** Follows a link within the page, and waits for an element that the view before does not have. */
export async function visit(page: Page, address: string, selector: string): Promise<void> {
  await page.evaluate((hash) => (location.hash = hash), address);
  await page.waitForSelector(selector);
}

/**
 * Moves time by a key until an element is shown. A run that plays would go on while the test looks and clicks, and
 * further on a busy machine.
 */
export async function advanceTo(element: Locator, key: string = "ArrowRight"): Promise<void> {
  for (let left = 300; (await element.count()) === 0; left--) {
    assert.ok(left > 0, `${element.toString()} is not shown`);
    // The element with the focus may use the key itself.
    await element.page().dispatchEvent("body", "keydown", { key });
  }
}
