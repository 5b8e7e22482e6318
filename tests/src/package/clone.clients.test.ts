/**
 * Follows the README in a fresh clone. `npm start` installs only a part of the dependencies, so the other tests, which
 * have all of them, cannot notice that a newcomer lacks one.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program, type Variables } from "@quorate/testkit/programs";

import { exampleOf } from "./documented-code.ts";
import { COMMAND_MS, copyRepository } from "./installed-package.ts";

/** The first start downloads the dependencies and builds the package. */
const START_MS = 600_000;

test("after npm start in a fresh clone, the README's examples and the tour run", async (t) => {
  const clone = temporaryDirectory(t);
  await copyRepository(clone);
  const start = (program: string, args: readonly string[], variables: Variables = {}) =>
    new Program(program, args, variables, { cwd: clone });

  const cluster = start("npm", ["start", "--", "--json", "--port-base", "0"]);
  atEnd(t, () => cluster.terminate());
  const [, etcd] = await cluster.prints(/"event":"ready".*?"etcd":"(.*?)"/, START_MS);

  fs.writeFileSync(path.join(clone, "invoice.ts"), exampleOf("A lock in a service"));
  const lock = start("node", ["invoice.ts"], { QUORATE_ENDPOINTS: etcd });
  const { status, stdout, stderr } = await lock.complete("", COMMAND_MS);
  assert.deepEqual([status, stdout], [0, "invoice 1\n"], stderr);

  fs.writeFileSync(path.join(clone, "job.ts"), exampleOf("A cron job"));
  const job = start("node", ["job.ts"], { QUORATE_ENDPOINTS: etcd });
  atEnd(t, () => job.kill());
  await job.prints(/cleaning up/, COMMAND_MS);

  const tour = await start("npm", ["run", "tour"]).complete("", START_MS);
  assert.equal(tour.status, 0, tour.stdout + tour.stderr);
  assert.match(tour.stdout, /\[10\/10\][^]*Every check has passed/);
});
