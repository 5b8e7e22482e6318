/**
 * Runs the whole programs of the client's task pages, unchanged and from the packed package, with only
 * `QUORATE_ENDPOINTS` differing.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:http";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd } from "@quorate/testkit/cleanup";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Cluster } from "quorate/testing";

import { exampleOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";

interface Instance {
  readonly program: Program;
  readonly url: string;
  /** Sends a request until the answer is not 503, and returns its status and text. */
  readonly ask: (method: string, route?: string, body?: string) => Promise<string>;
}

/**
 * Another client in each program's process, because nothing outside can reach `memory://`. Each signal makes it act
 * once.
 */
const OPERATOR = `import { connect } from "quorate";
  let round = 0;
  process.on("SIGUSR2", async () => {
    const q = connect();
    round++;
    if (process.argv[1].includes("flags")) await q.put("flags/new-checkout", round === 1 ? "on" : "off");
    else console.log("found", ...(await q.discover("payments")).addresses);
    await q.close();
  });`;

/** Checks that a page's program works. Round 1 comes before the failover, and round 2 after it. */
const CHECKS: Readonly<Record<string, (instance: Instance, round: number) => Promise<unknown>>> = {
  "distributed-lock": async ({ ask }, round) => assert.equal(await ask("POST"), `200 invoice ${round}`),
  semaphore: async ({ ask }) => assert.equal(await ask("GET"), "200 report"),
  "key-value-store": async ({ ask }, round) =>
    assert.equal(await ask("PUT", `/ada/${round}`), round === 1 ? "200" : "409"),
  async "leader-election"({ ask, program }, round) {
    assert.equal(await ask("POST", "/", `mail-${round}`), "202");
    await program.prints(new RegExp(`sending mail-${round}`), COMMAND_MS);
  },
  async "cron-job"({ program }) {
    const { length } = program.lines;
    await until("the job runs", () => program.lines.length > length + 1, COMMAND_MS);
    assert.equal(new Set(program.lines).size, program.lines.length);
  },
  async "feature-flags"({ ask, program }, round) {
    program.signal("SIGUSR2");
    await until(async () => (await ask("GET")) === `200 ${round === 1 ? "new" : "old"} checkout`);
  },
  "service-discovery": ({ program, url }) =>
    until("the service is listed", async () => {
      const { length } = program.lines;
      program.signal("SIGUSR2");
      return (await until(() => program.lines[length])) === `found ${url}`;
    }),
};

const BACKENDS: Readonly<
  Record<string, (t: TestContext) => Promise<{ address: string; failOver?: () => Promise<unknown> }>>
> = {
  "memory://": async () => ({ address: "memory://test" }),
  async "PostgreSQL, through a failover"(t) {
    const primary = new PostgresServer();
    atEnd(t, () => primary.remove());
    await primary.start();
    const url = await primary.addDatabase("shop");
    const standby = await primary.addStandby();
    atEnd(t, () => standby.remove());
    const failOver = () => primary.kill().then(() => standby.sql("SELECT pg_promote()"));
    return { address: url.replace("/shop", `,${new URL(standby.url).host}/shop`), failOver };
  },
  async "a cluster, through a failover"(t) {
    const cluster = await Cluster.start();
    atEnd(t, () => cluster.close());
    const failOver = async () => cluster.crash(await cluster.leader()).then(() => cluster.leader());
    return { address: cluster.endpoints.join(","), failOver };
  },
};

const installed = new InstalledPackage();
before(async () => {
  await installed.install();
  fs.symlinkSync(path.join(ROOT, "node_modules/pg"), path.join(installed.directory, "node_modules/pg"));
  installed.write("operator.js", OPERATOR);
});
after(() => installed.remove());

async function start(t: TestContext, page: string, variables: Record<string, string>): Promise<Instance> {
  const HOST = ownAddress();
  const file = installed.write(`${page}.ts`, exampleOf("A whole program", `docs/guides/${page}.md`));
  const all = { ...variables, HOST, CLEANUP_CRON: "* * * * * *" };
  const program = new Program(process.execPath, ["--import=./operator.js", file], all, { cwd: installed.directory });
  atEnd(t, () => program.killed());
  await program.prints(/listening|registered|cleaned up/, COMMAND_MS);
  const url = `http://${HOST}:3000`;
  const ask = (method: string, route = "/", body?: string): Promise<string> =>
    until(
      `${page} answers`,
      async () => {
        const response = await fetch(url + route, body === undefined ? { method } : { method, body });
        return response.status !== 503 && `${response.status} ${await response.text()}`.trim();
      },
      COMMAND_MS,
    );
  return { program, url, ask };
}

for (const [backend, startBackend] of Object.entries(BACKENDS)) {
  test(`the whole programs run on ${backend}`, async (t) => {
    const { address, failOver } = await startBackend(t);
    const [host, reports] = [ownAddress(), createServer((_request, response) => response.end("report"))];
    await once(reports.listen(4000, host), "listening");
    atEnd(t, () => reports.close().closeAllConnections());
    const variables = { QUORATE_ENDPOINTS: address, REPORT_URL: `http://${host}:4000` };
    const instances = new Map<string, Instance>();
    for (const page of Object.keys(CHECKS)) instances.set(page, await start(t, page, variables));
    for (const [page, instance] of instances) await CHECKS[page]!(instance, 1);
    await failOver?.();
    for (const [page, instance] of instances) await CHECKS[page]!(instance, 2);
    for (const { program } of instances.values()) {
      assert.equal(await program.terminate(), 0, program.stderr);
      assert.doesNotMatch(program.stderr, /secret/);
    }
  });

  test(`the README's lock runs on ${backend}`, async (t) => {
    const { address, failOver } = await startBackend(t);
    await failOver?.();
    installed.write("invoice.ts", exampleOf("A lock in a service").replace("connect()", `connect("${address}")`));
    const { stdout, stderr } = await installed.shell("node invoice.ts");
    assert.equal(stdout, "invoice 1\n", stderr);
  });
}
