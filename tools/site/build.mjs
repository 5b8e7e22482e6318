/** Builds and serves the site. The working directory must be the root, and the workspaces must be built. */
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";

import { preview } from "vite";
import { build } from "vitepress";

import { rewritten } from "../build/rewrite.mjs";
import { writeApi } from "./api.mjs";
import { homePage } from "./home.mjs";
import { writePages } from "./pages.mjs";

/** The Markdown that VitePress reads. */
export const PAGES = "tools/site/dist/pages";
/** The web server's root directory. The site is built into the subfolder that its base path names. */
export const SERVED = path.resolve("tools/site/dist/served");

/** @param base - The path of the site on its server, with both slashes: `/` or `/quorate/`. */
export async function buildSite(base) {
  rmSync("tools/site/dist", { recursive: true, force: true });
  writePages(PAGES, await homePage());
  await writeApi(`${PAGES}/api`);
  // Leave out the status page, because it only works when a node serves it.
  const filter = (file) => !file.endsWith("status.html");
  cpSync("dist/site", `${PAGES}/public/lab`, { recursive: true, filter });
  // Tell the lab where the site is, so that it links to the site's pages (apps/web/src/page/site.ts).
  const lab = `${PAGES}/public/lab/index.html`;
  writeFileSync(lab, rewritten(readFileSync(lab, "utf8"), /<title>/, '<meta name="site" content="../" /><title>'));
  await build("tools/site", { base, outDir: path.join(SERVED, base) });
}

/** Serves the files on the loopback address, at `port` or the next free one. */
export async function serveSite(port) {
  const server = await preview({
    configFile: false,
    appType: "mpa",
    build: { outDir: SERVED },
    preview: { host: "127.0.0.1", port },
  });
  return { origin: new URL(server.resolvedUrls.local[0]).origin, close: () => server.close() };
}
