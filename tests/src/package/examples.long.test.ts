/** Runs each program of `examples/` as its first comment describes, and compares the output with its last comment. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";
import mysql from "mysql2/promise";
import pg from "pg";

import { exampleOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";
import { HAS_DATABASES, programsIn, provide, runExample, startDatabases } from "./run-example.ts";

const EXAMPLES = path.join(ROOT, "examples");
const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

describe("an example works in an empty folder", { concurrency: 2 }, () => {
  for (const file of programsIn(EXAMPLES)) {
    test(file, async (t) => {
      const index = fs.readFileSync(path.join(EXAMPLES, "README.md"), "utf8");
      assert.ok(index.includes(`](${file})`), "the README lists it");
      await runExample(t, installed, path.join(EXAMPLES, file));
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

  provide(installed, "quorate", folder);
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
  for (const name of /^npm install quorate (.*)$/m.exec(page)![1]!.split(" ")) provide(installed, name, folder);
  assert.match((await waiting.complete("", COMMAND_MS)).stdout, /committed\n$/, "no restart is needed");

  const service = start("orders.mts", exampleOf("Without a framework", guide));
  await service.prints(/listening/, COMMAND_MS);
  const order = async (id: number) => (await fetch(`http://${variables.HOST}:3000/${id}`, { method: "PUT" })).status;
  assert.deepEqual([await order(1), await order(1), await order(2)], [200, 200, 409], service.stderr);
  assert.equal(await service.terminate(), 0);
  const [[counts], { rows }] = [await stock.query("SELECT count FROM stock"), await orders.query("TABLE orders")];
  assert.deepEqual([counts, rows], [[{ count: 0 }], [{ item: "lamp" }]]);
});
