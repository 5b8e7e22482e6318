/** Runs each program of `examples/` as its first comment describes, and compares the output with its last comment. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";
import mysql from "mysql2/promise";
import pg from "pg";

import { addressOf } from "../transactions/sql.ts";
import { exampleOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";

const EXAMPLES = path.join(ROOT, "examples");
/** The file that examples import to start a cluster. */
const HELPER = "local-cluster.ts";
const HAS_DATABASES = PostgresServer.isInstalled && MariaDbServer.isInstalled;
const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

describe("an example works in an empty folder", { concurrency: 2 }, () => {
  for (const file of fs.readdirSync(EXAMPLES).filter((name) => name.endsWith(".ts") && name !== HELPER)) {
    test(file, async (t) => {
      const text = fs.readFileSync(path.join(EXAMPLES, file), "utf8");
      const index = fs.readFileSync(path.join(EXAMPLES, "README.md"), "utf8");
      assert.ok(index.includes(`](${file})`), "the README lists it");
      const needsDatabases = text.includes("ORDERS_URL");
      if (needsDatabases && !HAS_DATABASES) return t.skip("needs PostgreSQL and MariaDB");
      const { packages, command, output } = instructionsIn(text);
      const folder = temporaryDirectory(t);
      fs.writeFileSync(path.join(folder, file), text);
      if (text.includes(`It needs ${HELPER}`)) fs.cpSync(path.join(EXAMPLES, HELPER), path.join(folder, HELPER));
      for (const name of packages) provide(name, folder);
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
    });
  }
});

test("the whole program of the guide to transactions works in an empty folder", async (t) => {
  if (!HAS_DATABASES) return t.skip("needs PostgreSQL and MariaDB");
  const { ORDERS_URL, STOCK_URL } = await startDatabases(t);
  const [orders, stock] = [new pg.Pool({ connectionString: ORDERS_URL }), mysql.createPool(STOCK_URL)];
  atEnd(t, () => Promise.all([orders.end(), stock.end()]));
  const guide = "docs/guides/transactions.md";
  const page = fs.readFileSync(path.join(ROOT, guide), "utf8");
  for (const [, text, place] of page.matchAll(/^(.*); -- in (PostgreSQL|MariaDB)$/gm)) {
    await (place === "PostgreSQL" ? orders.query(text!) : stock.query(text!));
  }
  const folder = temporaryDirectory(t);
  const variables = { ORDERS_URL, STOCK_URL, HOST: ownAddress() };
  const start = (file: string, code: string): Program => {
    fs.writeFileSync(path.join(folder, file), code);
    const program = new Program(process.execPath, [file], variables, { cwd: folder });
    atEnd(t, () => program.kill());
    return program;
  };

  provide("quorate", folder);
  const waiting = start(
    "waiting.mjs",
    `import { Transactions } from "quorate/transactions";
    const transactions = new Transactions({ participants: { orders: process.env.ORDERS_URL } });
    const read = () => transactions.run(async () => {});
    await read().catch((error) => console.log(error.message));
    for await (const _ of process.stdin);
    await read();
    console.log("committed");
    await transactions.close();`,
  );
  await waiting.prints(/orders: pg is not installed: npm install pg@\S+\n/, COMMAND_MS);
  for (const name of /^npm install quorate (.*)$/m.exec(page)![1]!.split(" ")) provide(name, folder);
  assert.match((await waiting.complete("", COMMAND_MS)).stdout, /committed\n$/, "no restart is needed");

  const service = start("orders.mts", exampleOf("Without a framework", guide));
  await service.prints(/listening/, COMMAND_MS);
  const order = async (id: number) => (await fetch(`http://${variables.HOST}:3000/${id}`, { method: "PUT" })).status;
  assert.deepEqual([await order(1), await order(1), await order(2)], [200, 200, 409], service.stderr);
  assert.equal(await service.terminate(), 0);
  const [[counts], { rows }] = [await stock.query("SELECT count FROM stock"), await orders.query("TABLE orders")];
  assert.deepEqual([counts, rows], [[{ count: 0 }], [{ item: "lamp" }]]);
});

/** Starts a PostgreSQL and a MariaDB with default settings, and resolves to their addresses. */
async function startDatabases(t: TestContext): Promise<{ ORDERS_URL: string; STOCK_URL: string }> {
  const [postgres, mariadb] = [new PostgresServer(), new MariaDbServer()];
  atEnd(t, () => Promise.all([postgres.remove(), mariadb.remove()]));
  await Promise.all([postgres.start(["max_prepared_transactions=0"]), mariadb.start()]);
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
function provide(name: string, folder: string): void {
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
  for (const dependency of Object.keys(dependencies)) provide(dependency, folder);
}
