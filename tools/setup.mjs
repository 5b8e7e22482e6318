/**
 * Prepares a clone: installs dependencies, builds the package, and compiles the tests. It says what it is doing, and is
 * fast and silent when nothing has changed, so `npm start` and `npm test` run it every time. It loads only Node's own
 * modules at first, because it runs before anything is installed.
 *
 *     node tools/setup.mjs [--product | --examples]
 *
 * `--product` prepares only what a node needs: no tools for development, no tests, no check of types.
 * `--examples` installs everything, because the examples use other libraries, but compiles no tests.
 */
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { constants } from "node:os";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { build, isBuilt } from "./build.mjs";

/** A step that has been silent for this long says that it is still running. */
const REMINDER_MS = 10_000;

process.chdir(fileURLToPath(new URL("..", import.meta.url)));

if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(`Quorate needs Node 26 or newer; this is ${process.versions.node}.`);
  process.exit(1);
}

// Exit in the ordinary way after Ctrl-C, so that `run` can end its command.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
  process.on(signal, () => process.exit(128 + constants.signals[signal]));

const isProduct = process.argv.includes("--product");
const lock = await lockClone();
await install();
if (!isBuilt()) await step("Building the package", build);
if (!isProduct && !process.argv.includes("--examples")) await compile();
lock.close();

/**
 * Waits until no other command is preparing this clone, because each would delete or overwrite the other's files.
 * Node has no file locks of its own, so we use SQLite's, which the system releases however this process ends.
 */
async function lockClone() {
  // The module is loaded only now, so that an older Node gets our message about its version.
  const { DatabaseSync } = await import("node:sqlite");
  const database = new DatabaseSync(".quorate-setup.lock");
  const tryLock = () => {
    try {
      database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
      return true;
    } catch (error) {
      if (error.errstr === "database is locked") return false;
      throw error;
    }
  };
  if (!tryLock()) {
    await step("Waiting for another command that is preparing this clone", async () => {
      while (!tryLock()) await sleep(200);
    });
  }
  return database;
}

async function install() {
  const stamp = "node_modules/.quorate-setup";
  const complete = createHash("sha256").update(readFileSync("package-lock.json")).digest("hex");
  const partial = `${complete} product`;
  const wanted = isProduct ? partial : complete;
  const current = existsSync(stamp) ? readFileSync(stamp, "utf8") : "";
  if (current === wanted || current === complete) return;
  // If only the `--product` dependencies are installed, add the rest with `npm install`. `npm ci` would first delete
  // files that a running cluster uses.
  const command = current === partial ? ["install", "--no-save"] : ["ci"];
  const scope = isProduct
    ? ["--omit=dev", "--workspace=apps", "--workspace=package", "--include-workspace-root"]
    : ["--include=dev"];
  const quiet = ["--prefer-offline", "--no-audit", "--no-fund", "--loglevel=error"];
  // An interrupted installation may leave any package incomplete. Without the stamp, the next one starts from scratch,
  // even if that disturbs a running cluster.
  rmSync(stamp, { force: true });
  await step("Installing dependencies", () => run("npm", [...command, ...scope, ...quiet], () => {}));
  writeFileSync(stamp, wanted);
}

/**
 * Runs the compiler, which checks the types and writes the unit tests' code. It prints each workspace that it works on.
 */
async function compile() {
  let last;
  await run(process.execPath, ["node_modules/typescript/bin/tsc", "-b", "--verbose"], (line) => {
    const workspace = /Building project '(.*)\/tsconfig/.exec(line)?.[1];
    if (workspace !== undefined && workspace !== last) console.error(`Compiling ${(last = workspace)}`);
    // Besides errors, the compiler prints its list of projects, and reports that begin with the time of day.
    if (!/^(\d+:\d+:\d+|\s+\* |$)/.test(line)) console.error(line);
  });
}

async function step(title, work) {
  const began = performance.now();
  const seconds = () => Math.round((performance.now() - began) / 1000);
  console.error(`${title} ...`);
  const reminder = setInterval(() => console.error(`  still running after ${seconds()} s`), REMINDER_MS);
  await work();
  clearInterval(reminder);
  console.error(`  done in ${seconds()} s`);
}

/** Runs a command, and passes each line of its standard output to `onLine`. Exits if the command fails. */
async function run(command, args, onLine) {
  const shell = process.platform === "win32" && command === "npm";
  const child = spawn(command, args, { stdio: ["ignore", "pipe", "inherit"], shell });
  // After Ctrl-C, npm would go on in the background and then undo its work, even under a new installation.
  process.on("exit", () => child.kill("SIGKILL"));
  createInterface({ input: child.stdout }).on("line", onLine);
  const [status] = await once(child, "close");
  if (status !== 0) process.exit(status ?? 1);
}
