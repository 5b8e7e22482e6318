/** Runs a program of an `examples` folder against the packed package, as the program's own comments describe. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";

import { addressOf } from "../transactions/sql.ts";
import { COMMAND_MS, type InstalledPackage, ROOT } from "./installed-package.ts";

/** The file that examples import to start a cluster. */
const HELPER = "local-cluster.ts";
export const HAS_DATABASES: boolean = PostgresServer.isInstalled && MariaDbServer.isInstalled;

/** Returns the names of the examples that are a single file. */
export function programsIn(examples: string): readonly string[] {
  return fs.readdirSync(examples).filter((name) => name.endsWith(".ts") && name !== HELPER);
}

/** Runs an example in an empty folder as its first comment describes, and compares the output with its last comment. */
export async function runExample(t: TestContext, installed: InstalledPackage, file: string): Promise<void> {
  const text = fs.readFileSync(file, "utf8");
  const needsDatabases = text.includes("ORDERS_URL");
  if (needsDatabases && !HAS_DATABASES) return t.skip("needs PostgreSQL and MariaDB");
  const { packages, command, output } = instructionsIn(text);
  const folder = temporaryDirectory(t);
  fs.writeFileSync(path.join(folder, path.basename(file)), text);
  if (text.includes(`It needs ${HELPER}`)) fs.cpSync(path.join(path.dirname(file), HELPER), path.join(folder, HELPER));
  for (const name of packages) provide(installed, name, folder);
  fs.writeFileSync(path.join(folder, "package.json"), '{ "type": "module" }');
  const program = new Program(
    "sh",
    ["-c", `exec ${command}`],
    { ...(needsDatabases && (await startDatabases(t))) },
    { cwd: folder },
  );
  atEnd(t, () => program.kill());
  const ran = await program.complete("", COMMAND_MS);
  assert.deepEqual([ran.status, ran.stdout], [0, output], ran.stderr);
}

/**
 * Starts a PostgreSQL with prepared transactions and a MariaDB with default settings, and resolves to their addresses.
 */
export async function startDatabases(t: TestContext): Promise<{ ORDERS_URL: string; STOCK_URL: string }> {
  const [postgres, mariadb] = [new PostgresServer(), new MariaDbServer()];
  atEnd(t, () => Promise.all([postgres.remove(), mariadb.remove()]));
  await Promise.all([postgres.start(), mariadb.start()]);
  return { ORDERS_URL: addressOf(postgres), STOCK_URL: addressOf(mariadb) };
}

function instructionsIn(text: string): { packages: string[]; command: string; output: string } {
  const [, install, command] = /^\/\/ {5}npm install (.+)\n\/\/ {5}(.+)$/m.exec(text) ?? [];
  const [, output] = text.split("\n// Prints:\n");
  assert.ok(install && command, "the first comment has a line `npm install …` and the command");
  assert.ok(output, "the last comment begins with a line `Prints:`");
  const packages = install.split(" ").map((name) => name.replace(/(?<=.)@.*/, ""));
  return { packages, command, output: output.replaceAll(/^\/\/ ?/gm, "") };
}

/**
 * Makes a package available in an example's folder. Quorate is copied, so that it finds its optional peer dependencies
 * only in that folder. Other packages come from the workspaces.
 */
export function provide(installed: InstalledPackage, name: string, folder: string): void {
  const target = path.join(folder, "node_modules", name);
  if (name === "quorate") {
    const options = { recursive: true, verbatimSymlinks: true };
    return fs.cpSync(path.join(installed.directory, "node_modules"), path.dirname(target), options);
  }
  const source = path.join(ROOT, "node_modules", name);
  if (fs.existsSync(target) || !fs.existsSync(source)) return;
  fs.mkdirSync(path.dirname(target), { recursive: true });
  fs.symlinkSync(source, target);
  // Provide the dependencies at the top level too, as npm does. Quorate looks there for the EVM's dependencies.
  const { dependencies = {} } = JSON.parse(fs.readFileSync(`${source}/package.json`, "utf8"));
  for (const dependency of Object.keys(dependencies)) provide(installed, dependency, folder);
}
