/** Compiles the code of docs/guides/nestjs.md with the packed package, and runs two instances of it. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { connect } from "quorate";

import { filesOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage } from "./installed-package.ts";

/**
 * Makes a run last until shortly after the client has begun to close. It reports the end of that run, and the first of
 * Nest's shutdown hooks, in which an application may end its database pool.
 */
const SPY = `
  import { Quorate } from "quorate";
  import { CleanupService } from "./dist/cleanup.service.js";
  const { close, every } = Quorate.prototype;
  const drain = Promise.withResolvers();
  Quorate.prototype.close = async function (options) {
    setTimeout(drain.resolve, 100);
    await close.call(this, options);
    console.log("the client is closed");
  };
  Quorate.prototype.every = function (name, period, work) {
    return every.call(this, name, period, async (run) => {
      work(run);
      await drain.promise;
      if (!run.signal.aborted) console.log("the run has finished");
    });
  };
  CleanupService.prototype.onModuleDestroy = () => console.log("the pool has ended");`;
const installed = new InstalledPackage();

before(async () => {
  await installed.install();
  const modules = peerFile("nestjs", "node_modules");
  for (const name of ["@nestjs", "@types"]) {
    fs.symlinkSync(path.join(modules, name), path.join(installed.directory, "node_modules", name));
  }
  for (const [file, code] of filesOf("docs/guides/nestjs.md")) installed.write(file, code);
  installed.write("spy.mjs", SPY);
  await installed.succeeds("cp node_modules/quorate/examples/nestjs/tsconfig.json .");
  await installed.succeeds(`node ${modules}/typescript/bin/tsc`);
});
after(() => installed.remove());

/** Asks for one invoice after another until a request fails. Returns how many were answered. */
async function invoicesFrom(url: string): Promise<number> {
  for (let count = 0; ; count++) {
    const response = await fetch(`${url}/invoices`, { method: "POST" }).catch(() => undefined);
    if (!response?.ok) return count;
    await response.text();
  }
}

test("two instances get the client injected, share a lock and a job, and finish its run on SIGTERM before any module closes", async (t) => {
  const node = installed.start("npx quorate serve --name n1 --data-dir data --port-base 0 --services etcd");
  atEnd(t, () => node.killed());
  const [, endpoint] = await node.prints(/n1 serves .*etcd ([\d.:]+)/, COMMAND_MS);
  const instances = [1, 2].map(() => {
    const variables = { PORT: "0", QUORATE_ENDPOINTS: endpoint };
    const instance = new Program(process.execPath, ["--import", "./spy.mjs", "dist/main.js"], variables, {
      cwd: installed.directory,
    });
    atEnd(t, () => instance.killed());
    return instance;
  });
  const numbers = await Promise.all(
    [...instances, ...instances].map(async (instance) => {
      const [, url] = await instance.prints(/listening at (\S+)\n/, COMMAND_MS);
      const request = { method: "POST", headers: { connection: "close" } };
      return (await fetch(`${url}/invoices`, request)).text();
    }),
  );
  assert.deepEqual(new Set(numbers), new Set([1, 2, 3, 4].map((number) => JSON.stringify({ number }))));

  const runs = () => instances.flatMap(({ stdout }) => stdout.match(/cleaning up for \d+/g) ?? []);
  await until("the job has run", () => runs().length > 0, COMMAND_MS);

  // Callers that keep their connections busy must get an answer for every number that is issued during the shutdown.
  const callers = instances.flatMap(({ stdout }) =>
    [1, 2].map(() => invoicesFrom(/listening at (\S+)/.exec(stdout)![1]!)),
  );
  await using q = connect(endpoint);
  await until(async () => Number(await q.get("last-invoice")) > 20);
  await Promise.all(instances.map((instance) => instance.terminate()));
  const answers = (await Promise.all(callers)).reduce((sum, count) => sum + count, numbers.length);
  assert.equal(Number(await q.get("last-invoice")), answers);
  assert.deepEqual(runs(), [...new Set(runs())]);
  for (const { stdout } of instances) {
    assert.match(stdout, /the client is closed\nthe pool has ended/);
    assert.equal(stdout.includes("the run has finished\nthe client is closed"), stdout.includes("cleaning up"));
  }
});
