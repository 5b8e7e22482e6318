/**
 * Builds the code of docs/guides/nextjs.md with the packed package. Each test adds the files of the guide's next step.
 * The standalone output runs away from the project, so that it cannot use a file that Next.js has left behind.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { Program, type Variables } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { filesOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";
import { STORE_A_DOCUMENT } from "./programs.ts";

const BUILD = "NEXT_TELEMETRY_DISABLED=1 node node_modules/next/dist/bin/next build";
const FILES = filesOf("docs/guides/nextjs.md");
// Add the documents service to the guide's node, because it runs in a thread, whose files the build has to copy too.
const WITH_DOCUMENTS = 'services: ["etcd", "documents"], flags: { documentsAnonymous: true,';
const host = ownAddress();
const installed = new InstalledPackage();

before(async () => {
  installPeer("nextjs");
  await installed.install();
  // Copy the packages, because Next.js follows no symbolic link that leaves the project.
  const packages = `${peerFile("nextjs", "node_modules")}/* ${ROOT}/node_modules/@lmdb`;
  await installed.succeeds(`cp -r ${packages} node_modules`);
  await installed.succeeds(`cp -r ${peerFile("guide-types", "node_modules")}/* node_modules`);
  const compilerOptions = { strict: true, module: "esnext", moduleResolution: "bundler", paths: { "@/*": ["./*"] } };
  installed.write("tsconfig.json", JSON.stringify({ compilerOptions }));
});
after(() => installed.remove());

function add(...files: readonly string[]): void {
  for (const file of files)
    installed.write(file, (FILES.get(file) ?? assert.fail(file)).replace("flags: {", WITH_DOCUMENTS));
}

async function buildAndStart(t: TestContext, variables: Variables): Promise<Program> {
  await installed.succeeds(BUILD);
  const cwd = path.join(temporaryDirectory(t), "standalone");
  await installed.succeeds(`cp -a .next/standalone ${cwd}`);
  const all = { HOSTNAME: host, PORT: "3000", ...variables };
  const server = new Program(process.execPath, ["server.js"], all, { cwd });
  atEnd(t, () => server.killed());
  await server.prints(/Ready in/, COMMAND_MS);
  return server;
}

async function post(route: string, body: object = {}): Promise<unknown> {
  const request = { method: "POST", body: JSON.stringify(body), headers: { connection: "close" } };
  return (await fetch(`http://${host}:3000/${route}`, request)).json();
}

test("the client works when Next.js bundles it", async (t) => {
  add("lib/client.ts", "app/invoices/route.ts");
  installed.write("next.config.mjs", 'export default { output: "standalone" };');
  const node = installed.start("npx quorate serve --name n1 --data-dir data --port-base 0 --services etcd");
  atEnd(t, () => node.killed());
  const [, endpoint] = await node.prints(/n1 serves .*etcd ([\d.:]+)/, COMMAND_MS);
  await buildAndStart(t, { QUORATE_ENDPOINTS: endpoint });
  for (const number of [1, 2]) assert.deepEqual(await post("invoices"), { number });
});

test("with a node but without serverExternalPackages, the build says what to do", async () => {
  add("lib/node.ts", "instrumentation.ts", "app/seats/route.ts");
  const { status, stdout, stderr } = await installed.shell(BUILD);
  assert.notEqual(status, 0);
  assert.match(stdout + stderr, /quorate\/node cannot run from a bundle.*serverExternalPackages/);
});

test("the standalone output has the node's threads, its native code and its pages", async (t) => {
  add("next.config.mjs");
  const dataDir = temporaryDirectory(t);
  const variables = { DATA_DIR: dataDir, NODE_HOST: host, QUORATE_ENDPOINTS: `${host}:7502` };
  const server = await buildAndStart(t, variables);
  await server.prints(/Quorate is serving/, COMMAND_MS);
  assert.deepEqual(await post("invoices"), { number: 1 });
  for (const guest of ["Ada", "Bob"]) {
    assert.deepEqual(await post("seats", { seat: "12A", guest }), { holder: "Ada" });
  }
  installed.write(
    "use.mjs",
    `import { connect } from "quorate";
    ${STORE_A_DOCUMENT}
    await storeDocument("http://${host}:7500");
    const q = connect("${host}:7502");
    for (let i = 0; i < 6; i++) await q.put("large " + i, "x".repeat(500_000));`,
  );
  await installed.succeeds("node use.mjs");
  await until("the values are on disk", () => fs.existsSync(path.join(dataDir, "values")));
  assert.equal((await fetch(`http://${host}:7500/lab/main.js`)).status, 200);
});
