/** Installs the packed package as a user would, so that a benchmark pays for all that a user's process loads. */

import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { OTHER_CHECKOUT } from "../beside.ts";
import { OURS } from "../samples.ts";

/** The root of this checkout. */
export const ROOT: string = fileURLToPath(new URL("../../..", import.meta.url));

/** The checkouts to measure, each with its name in the results: this one, and the one that `--beside` names. */
export const CHECKOUTS: readonly (readonly [name: string, directory: string])[] = Object.entries({
  [OURS]: ROOT,
  ...(OTHER_CHECKOUT && { beside: OTHER_CHECKOUT }),
});

/**
 * Packs a built checkout, and installs the package in a new project in `directory`. Returns the path of its command.
 */
export function install(checkout: string, directory: string): string {
  mkdirSync(directory, { recursive: true });
  writeFileSync(path.join(directory, "package.json"), "{}");
  const options = { cwd: directory, encoding: "utf8" } as const;
  const name = execFileSync("npm", ["run", "--silent", "pack"], { ...options, cwd: checkout }).trim();
  execFileSync("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", path.join(checkout, name)], options);
  return path.join(directory, "node_modules/quorate/dist/quorate.js");
}
