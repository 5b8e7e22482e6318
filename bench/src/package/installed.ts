/** Installs the packed package as a user would, so that a benchmark pays for all that a user's process loads. */

import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

/** The root of this checkout. */
export const ROOT: string = fileURLToPath(new URL("../../..", import.meta.url));

/** Packs a built checkout, and installs the package in a new project in `directory`. Returns the path of its command. */
export function install(checkout: string, directory: string): string {
  mkdirSync(directory, { recursive: true });
  writeFileSync(path.join(directory, "package.json"), "{}");
  const options = { cwd: directory, encoding: "utf8" } as const;
  const packer = path.join(checkout, "tools/pack.mjs");
  const file = execFileSync(process.execPath, [packer, "--cached", directory], options).trim();
  execFileSync("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", `./${file}`], options);
  return path.join(directory, "node_modules/quorate/dist/quorate.js");
}
