/** Bundles the page of apps/web into static files, which `quorate lab` and every node serve. */
import { cpSync, existsSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";

import { withoutNode } from "./without-node.mjs";
import { walk } from "./workspaces.mjs";

const OUT = "apps/web/dist/site";
/** A marker file that is written last, so that it shows when the last complete build finished. */
const STAMP = "apps/web/dist/site-built";
/** Files that are served as they are. */
export const PUBLIC = "apps/web/public";
/** The directories whose code goes into the page. A change in any of them triggers a rebuild. */
const SOURCES = [
  "apps/web/src",
  PUBLIC,
  "kernel/src",
  "lab/src",
  "protocols",
  "specs/src",
  "runtime",
  "services/zookeeper/src",
];

/**
 * The repository's root. It is derived from this file's URL, because `setup.mjs` imports this file before it changes
 * the working directory.
 */
const ROOT = new URL("..", import.meta.url);
const FAMILIES = "apps/web/src/protocols";
/** The style sheet of a family of protocols is served under the name of its folder. */
const STYLES = readdirSync(new URL(FAMILIES, ROOT))
  .map((folder) => [folder, `${FAMILIES}/${folder}/style.css`])
  .filter(([, file]) => existsSync(new URL(file, ROOT)));

/** The options for esbuild. */
export const SITE_BUILD = {
  entryPoints: {
    main: "apps/web/src/page/main.tsx",
    status: "apps/web/src/status/page.tsx",
    custody: "apps/web/src/custody/page.tsx",
    ...Object.fromEntries(STYLES),
  },
  bundle: true,
  splitting: true,
  format: "esm",
  target: "es2023",
  minify: true,
  // Resolve all packages to their sources, so that the bundle does not depend on an earlier build.
  conditions: ["@quorate/source"],
  jsx: "automatic",
  jsxImportSource: "preact",
  plugins: [withoutNode],
  logLevel: "warning",
};

/** Bundles the page unless it is up to date. The working directory must be the root. */
export async function site() {
  const changes = SOURCES.flatMap(walk)
    .filter((file) => !/[\\/](dist|node_modules)[\\/]/.test(file))
    .map((file) => statSync(file).mtimeMs);
  if (existsSync(STAMP) && statSync(STAMP).mtimeMs > Math.max(...changes)) return;
  rmSync(OUT, { recursive: true, force: true });
  cpSync(PUBLIC, OUT, { recursive: true });
  // Import esbuild lazily, because `setup.mjs` may have to install it first.
  const { build } = await import("esbuild");
  await build({ ...SITE_BUILD, outdir: OUT });
  writeFileSync(STAMP, "");
}
