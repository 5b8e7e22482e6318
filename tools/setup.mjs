/**
 * Prepares a clone: installs dependencies, then builds. Fast when nothing has changed, so `npm
 * start` and `npm test` run it every time. Uses only Node's own modules, since it runs before
 * anything is installed.
 *
 *     node tools/setup.mjs [--product]
 *
 * `--product` prepares only what a node needs: no tools for development, no tests, no check of types.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { bundle } from "./bundle.mjs";
import { site } from "./site.mjs";

process.chdir(fileURLToPath(new URL("..", import.meta.url)));

const [major, minor] = process.versions.node.split(".").map(Number);
if (major < 20 || (major === 20 && minor < 19)) {
  console.error(`Quorate needs Node 20.19 or newer; this is ${process.versions.node}.`);
  process.exit(1);
}

const isProduct = process.argv.includes("--product");
const stamp = "node_modules/.quorate-setup";
const complete = createHash("sha256").update(readFileSync("package-lock.json")).digest("hex");
const partial = `${complete} product`;
const wanted = isProduct ? partial : complete;
const current = existsSync(stamp) ? readFileSync(stamp, "utf8") : "";
if (current !== wanted && current !== complete) {
  console.error("Installing dependencies and building (once) ...");
  // If only the `--product` dependencies are installed, add the rest with `npm install`. `npm ci` would first delete
  // files that a running cluster uses.
  const command = current === partial ? ["install", "--no-save"] : ["ci"];
  const scope = isProduct
    ? ["--omit=dev", "--workspace=apps", "--workspace=package", "--include-workspace-root"]
    : ["--include=dev"];
  run("npm", [...command, ...scope, "--prefer-offline", "--no-audit", "--no-fund", "--loglevel=error"]);
  writeFileSync(stamp, wanted);
}
const projects = isProduct ? ["apps/cli", "package", "--noCheck"] : [];
run(process.execPath, ["node_modules/typescript/bin/tsc", "-b", ...projects]);
await site();
await bundle();

function run(command, args) {
  const shell = process.platform === "win32" && command === "npm";
  const { status, error } = spawnSync(command, args, { stdio: "inherit", shell });
  if (error) throw error;
  if (status !== 0) process.exit(status ?? 1);
}
