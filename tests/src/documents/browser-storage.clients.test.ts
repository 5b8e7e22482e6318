import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { storedJson } from "@quorate/testkit/stored-files";

import { servePage } from "../web/served-page.ts";
import { launchBrowser } from "./example-editor.fixture.ts";

/** Only the packed package has a build for browsers. */
const SOURCES = { conditions: ["@quorate/source"] };

test("a page continues with the replica, its actor and the document that an earlier release has stored in IndexedDB", async (t) => {
  const entry = fileURLToPath(new URL("../../src/documents/browser-storage-page.mjs", import.meta.url));
  const [url, browser] = [
    await servePage(t, entry, '<script src="/page.js"></script>', SOURCES),
    await launchBrowser(t),
  ];
  /** Runs a script in a new browser profile. */
  const run = async <T>(script: string): Promise<T> => {
    const page = await (await browser.newContext()).newPage();
    await page.goto(url);
    return page.evaluate<T>(script);
  };
  const { actor, databases } = await storedJson("browser-storage", () =>
    run<{ actor: string; databases: unknown }>(`(async () => {
      await add("pack");
      return { actor: (await add("travel")).actor, databases: await dump() };
    })()`),
  );
  assert.deepEqual(await run(`restore(${JSON.stringify(databases)}).then(() => add("return!"))`), {
    titles: ["pack", "travel", "return!"],
    text: " pack travel return!",
    actor,
  });
});
