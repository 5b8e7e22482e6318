/** Bundles the pages of apps/web into static files, which `quorate lab` and every node serve. */
import { copyFileSync, existsSync, readdirSync } from "node:fs";
import path from "node:path";

import { walk } from "../workspaces.mjs";
import { bundle } from "./bundler.mjs";
import { withoutNode } from "./without-node.mjs";

/** Files that are served as they are. */
const PUBLIC = "apps/web/public";
const FAMILIES = "apps/web/src/protocols";

/** Writes the pages into `directory`, and returns the source files that went into them. */
export async function writeSite(directory) {
  const inputs = await bundle({
    input: {
      main: "apps/web/src/page/main.tsx",
      status: "apps/web/src/status/page.tsx",
      custody: "apps/web/src/custody/page.tsx",
    },
    platform: "browser",
    transform: { target: "es2025", jsx: { importSource: "preact" } },
    plugins: [withoutNode],
    output: { dir: directory, minify: true },
  });
  const copies = [
    ...walk(PUBLIC).map((file) => [file, path.basename(file)]),
    // The style sheet of a family of protocols is served under the name of its folder.
    ...readdirSync(FAMILIES).map((folder) => [`${FAMILIES}/${folder}/style.css`, `${folder}.css`]),
  ].filter(([file]) => existsSync(file));
  for (const [file, name] of copies) copyFileSync(file, `${directory}/${name}`);
  // The folder counts as an input, because its time changes when a file is added.
  return [...inputs, ...copies.map(([file]) => file), PUBLIC];
}
