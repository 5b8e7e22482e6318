/** People type into one document in real browsers, with three different clients, while nodes are killed. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { type Cluster, NAMES, withCluster } from "@quorate/testkit/cluster";
import { CHROMIUM } from "@quorate/testkit/peers/installed";
import { DEADLINE_MS, until } from "@quorate/testkit/wait";
import { chromium, type Page } from "playwright-core";

import { servePage } from "../web/served-page.ts";

const PAGE = `<!doctype html><style>.ProseMirror { white-space: pre-wrap; }</style>
<div id="code"></div><div id="prose"></div><script src="/page.js"></script>`;

/** The simulated people. Each types a different set of letters, so that the test can tell who typed what. */
const PEOPLE = [
  { client: "y-websocket", letters: "abcdefg" },
  { client: "hocuspocus", letters: "hijklmn" },
  { client: "quorate", letters: "opqrstu" },
] as const;
const ROUNDS = 5;

interface Shown {
  readonly code: string;
  readonly prose: string;
  readonly html: string;
}

/** Opens the page for each person, in a browser profile of its own, connected to a node of its own. */
async function openPages(t: TestContext, cluster: Cluster): Promise<readonly Page[]> {
  const entry = fileURLToPath(new URL("../../src/documents/editor-page.mjs", import.meta.url));
  const url = await servePage(t, entry, PAGE);
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
  t.after(() => browser.close());
  return Promise.all(
    PEOPLE.map(async ({ client }, index) => {
      const context = await browser.newContext();
      const page = await context.newPage();
      // Use a generous timeout, because the machine may be busy and this test does not measure time.
      page.setDefaultTimeout(4 * DEADLINE_MS);
      page.on("pageerror", (error) => assert.fail(`${client}: ${error.stack}`));
      const own = [...NAMES.slice(index), ...NAMES.slice(0, index)];
      const endpoints = own.map((name) => `http://${cluster.http(name)}`).join(",");
      await page.goto(`${url}/?client=${client}&endpoints=${endpoints}`);
      return page;
    }),
  );
}

function shownBy(page: Page): Promise<Shown> {
  // `shown` is a global function that editor-page.mjs defines.
  return page.evaluate("shown()");
}

/** The letters of one person, in the order of the text. */
function lettersIn(text: string, letters: string): string {
  return text.replaceAll(new RegExp(`[^${letters}]`, "g"), "");
}

test(
  "three people in three browsers type while nodes are killed: all see the same, and nothing is lost",
  { timeout: 10 * DEADLINE_MS },
  async (t) => {
    await withCluster({ services: "etcd,documents" }, async (cluster) => {
      const pages = await openPages(t, cluster);
      const typed = new AbortController();
      const type = async (page: Page, letters: string): Promise<void> => {
        for (let round = 0; round < ROUNDS; round++) {
          for (const editor of ["#code .cm-content", "#prose .ProseMirror"]) {
            await page.click(editor);
            await page.keyboard.press("Control+End");
            await page.keyboard.type(letters, { delay: 60 });
          }
        }
      };
      const killing = (async () => {
        for (let index = 0; !typed.signal.aborted; index++) {
          const name = NAMES[index % NAMES.length]!;
          await cluster.process(name).killed();
          await cluster.start(name);
        }
      })();
      await Promise.all(pages.map((page, index) => type(page, PEOPLE[index]!.letters)));
      typed.abort();
      await killing;
      const all = await until("all browsers show the same", async () => {
        const shown = await Promise.all(pages.map(shownBy));
        const [first] = shown;
        const isWhole = first!.code.length === PEOPLE.length * ROUNDS * 7;
        const areEqual = shown.every((each) => each.code === first!.code && each.html === first!.html);
        return isWhole && areEqual && shown;
      });
      for (const { letters } of PEOPLE) {
        assert.equal(lettersIn(all[0]!.code, letters), letters.repeat(ROUNDS));
        assert.equal(lettersIn(all[0]!.prose, letters), letters.repeat(ROUNDS));
      }
    });
  },
);
