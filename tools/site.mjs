/** Bundles the page of apps/web into static files, which `quorate lab` and every node serve. */
import { cpSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";

import { walk } from "./workspaces.mjs";

const OUT = "apps/web/dist/site";
/** Lists the source files of the page. Written last. */
const INPUTS = "apps/web/dist/site-inputs.json";
/** The page contains code of these directories. */
const SOURCES = [
  "apps/web/src",
  "apps/web/public",
  "kernel/src",
  "lab/src",
  "protocols",
  "specs/src",
];

/** Bundles the page unless it is up to date, and returns its source files. The working directory must be the root. */
export async function site() {
  const changes = SOURCES.flatMap(walk)
    .filter((file) => !/[\\/](dist|node_modules)[\\/]/.test(file))
    .map((file) => statSync(file).mtimeMs);
  if (existsSync(INPUTS) && statSync(INPUTS).mtimeMs > Math.max(...changes)) {
    return JSON.parse(readFileSync(INPUTS, "utf8"));
  }
  rmSync(OUT, { recursive: true, force: true });
  cpSync("apps/web/public", OUT, { recursive: true });
  // Imported here because `setup.mjs` may have to install it first.
  const { build } = await import("esbuild");
  const { metafile } = await build({
    entryPoints: {
      main: "apps/web/src/page/main.tsx",
      status: "apps/web/src/status/page.tsx",
      custody: "apps/web/src/custody/page.tsx",
    },
    outdir: OUT,
    bundle: true,
    splitting: true,
    format: "esm",
    target: "es2023",
    minify: true,
    // Compiles the sources of all packages, so it does not depend on an earlier build.
    conditions: ["@quorate/source"],
    jsx: "automatic",
    jsxImportSource: "preact",
    logLevel: "warning",
    metafile: true,
  });
  const inputs = Object.keys(metafile.inputs);
  writeFileSync(INPUTS, JSON.stringify(inputs));
  return inputs;
}
