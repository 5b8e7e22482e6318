/** A page goes on with what the browser build of each release has stored in IndexedDB. */

import assert from "node:assert/strict";
import fs from "node:fs";

import { CURRENT, type Release, testOnReleases } from "@quorate/testkit/releases";
import { build } from "esbuild";

import { launchBrowser } from "../documents/example-editor.fixture.ts";

const PAGE = fs.readFileSync(new URL("../../src/upgrade/browser-storage-page.mjs", import.meta.url), "utf8");

testOnReleases("a page keeps its replica, its actor and its document in IndexedDB", async (release, t) => {
  const page = await (await launchBrowser(t)).newPage();
  await page.route("**", (route) => route.fulfill({ contentType: "text/html", body: "" }));
  /** Loads the page again with a release's code, and adds a word. */
  const add = async ({ project }: Release, word: string) => {
    const stdin = { contents: PAGE, resolveDir: project };
    const bundle = await build({ stdin, bundle: true, write: false, logLevel: "error" });
    await page.goto("http://localhost/");
    await page.addScriptTag({ content: bundle.outputFiles[0]!.text });
    return page.evaluate<{ actor: string }>(`add("${word}")`);
  };
  await add(release, "pack");
  const { actor } = await add(release, "travel");
  const titles = ["pack", "travel", "return!"];
  assert.deepEqual(await add(CURRENT, "return!"), { titles, text: " pack travel return!", actor });
});
