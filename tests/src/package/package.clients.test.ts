/** Tests the package with third-party tools: runtimes, test runners, bundlers, a browser, and etcdctl. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { CHROMIUM, etcdProgram, peerFile } from "@quorate/testkit/peers/installed";
import { until } from "@quorate/testkit/wait";
import { build } from "esbuild";
import { chromium } from "playwright-core";

import { ENTRY_POINTS, exampleOf, guideExamples } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage } from "./installed-package.ts";
import { STORE_A_DOCUMENT, TOUR } from "./programs.ts";

const TOOLS = peerFile("tools", "node_modules");
const GUIDE = [...guideExamples().keys()].map((file) => `import "./${file}";`).join("\n");

const installed = new InstalledPackage();
before(async () => {
  await installed.install();
  // Jest's defaults are for CommonJS.
  installed.write("package.json", "{}");
  for (const [file, code] of guideExamples()) installed.write(file, code);
  for (const name of ["@jest", "ts-jest", "vitest"]) {
    fs.symlinkSync(path.join(TOOLS, name), path.join(installed.directory, "node_modules", name));
  }
});
after(() => installed.remove());

for (const [runtime, command] of [
  ["Node", "node"],
  ["Bun", peerFile("bun", "node_modules/.bin/bun")],
  ["Deno", `${peerFile("deno", "node_modules/.bin/deno")} run --allow-all`],
]) {
  test(`every entry point works on ${runtime}, by import and by require`, async () => {
    installed.write(
      "tour.mjs",
      `import { strictEqual as same } from "node:assert";
      import { createRequire } from "node:module";
      ${GUIDE}
      async function load(name) {
        const [imported, required] = [await import(name), createRequire(import.meta.url)(name)];
        for (const key of Object.keys(required)) same(imported[key], required[key]);
        return required;
      }
      ${TOUR.replaceAll(": any", "")}
      console.log("ended");`,
    );
    assert.equal(await installed.succeeds(`${command} tour.mjs`), "ended\n");
  });

  test(`quorate etcd serves TLS on ${runtime}`, async (t) => {
    const host = ownAddress();
    const [url, folder] = [`https://${host}:2379`, `tls-${runtime}`];
    await installed.succeeds(`mkdir ${folder} && cd ${folder} && npx quorate certs create n1=${host}`);
    const [cert, key, ca] = ["cert", "key", "ca"].map((name) => `${folder}/certs/n1/${name}.pem`);
    const node = installed.start(
      `${command} node_modules/.bin/quorate etcd --data-dir ${folder}/data --listen-peer-urls http://${host}:2380` +
        ` --listen-client-urls ${url} --advertise-client-urls ${url}` +
        ` --cert-file ${cert} --key-file ${key} --trusted-ca-file ${ca} --client-cert-auth`,
    );
    t.after(() => node.kill());
    const etcdctl = `${etcdProgram("etcdctl")} --endpoints ${url} --cert ${cert} --key ${key} --cacert ${ca}`;
    const put = async () => (await installed.shell(`${etcdctl} put greeting hello`)).stdout === "OK\n";
    await node.until("it accepts a write", put, COMMAND_MS);
  });
}

const JEST = `node ${TOOLS}/jest/bin/jest.js --testTimeout=${COMMAND_MS}`;
const VITEST = `node ${TOOLS}/vitest/vitest.mjs run --testTimeout=${COMMAND_MS}`;
for (const [runner, command, file, header] of [
  [
    "Vitest with fake timers",
    VITEST,
    "vitest.test.mjs",
    `import { expect, test, vi } from "vitest";
    const load = (name) => import(name);
    vi.useFakeTimers();`,
  ],
  ["Jest with fake timers", JEST, "jest.test.js", "const load = require; jest.useFakeTimers();"],
  [
    "Jest in TypeScript, with the compiler's defaults",
    `${JEST} --preset ts-jest`,
    "jest.test.ts",
    `import { expect, jest, test } from "@jest/globals";
    ${ENTRY_POINTS.map((name, i) => `export * as all${i} from "${name}";`).join("")}
    declare const process: { pid: number };
    const load = (name: string): any => jest.requireActual(name);`,
  ],
] as const) {
  test(`every entry point works in ${runner}`, async () => {
    const same = "const same = (actual: any, expected: any) => expect(actual).toBe(expected);";
    const body = `${same} test("the tour", async () => {${TOUR}});`;
    installed.write(file, header + (file.endsWith(".ts") ? body : body.replaceAll(": any", "")));
    await installed.succeeds(`${command} ${file}`);
  });
}

test("the libraries and the client of documents run in a browser, from bundles of esbuild and Vite", async (t) => {
  const entry = installed.write(
    "page.mjs",
    `${GUIDE}
    ${STORE_A_DOCUMENT}
    storeDocument(location.origin).then(() => (globalThis.hasEnded = true));`,
  );
  await build({ entryPoints: [entry], bundle: true, outfile: `${installed.directory}/esbuild.js` });
  installed.write("index.html", `<script type="module" src="./page.mjs"></script>`);
  await installed.succeeds(`node ${TOOLS}/vite/bin/vite.js build --outDir . --assetsDir vite`);
  const node = installed.start(
    "npx quorate serve --name n1 --data-dir notes --port-base 0 --services documents --documents-anonymous",
  );
  t.after(() => node.kill());
  const [, address] = await node.prints(/n1 serves .*http ([\d.:]+)/, COMMAND_MS);
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
  t.after(() => browser.close());
  const built = fs.readdirSync(path.join(installed.directory, "vite"));
  for (const file of ["esbuild.js", `vite/${built.find((name) => name.startsWith("index"))}`]) {
    const page = await browser.newPage({ bypassCSP: true });
    const errors: string[] = [];
    page.on("pageerror", ({ message }) => errors.push(message));
    await page.goto(`http://${address}/health`);
    await page.addScriptTag({ path: path.join(installed.directory, file), type: "module" });
    await until(
      `${file} ends`,
      async () => errors.length > 0 || page.evaluate<boolean>("globalThis.hasEnded === true"),
    );
    assert.deepEqual(errors, [], file);
  }
});

test("arethetypeswrong finds no fault", async () => {
  await installed.succeeds(`node ${TOOLS}/.bin/attw quorate-*.tgz`);
});

test("the guide's commands start a node that etcdctl can use in place of etcd", async (t) => {
  const host = ownAddress();
  const [serve = "", ...etcdctl] = exampleOf("Replace an etcd", "docs/start/package.md").trim().split("\n");
  const node = installed.start(`env QUORATE_HOST=${host} ${serve.replace("npx ", "")}`);
  t.after(() => node.kill());
  await node.prints(/n1 serves/, COMMAND_MS);
  const commands = etcdctl.join("\n");
  const setup = `export PATH="${path.dirname(etcdProgram("etcdctl"))}:$PATH" ETCDCTL_API=3 ETCDCTL_ENDPOINTS=${host}:2379`;
  const { stdout, stderr } = await installed.shell(`${setup}\n${commands}`);
  assert.equal(stdout, "OK\ngreeting\nhello\n", stderr);
  // Adding a user checks that the worker thread for password hashing, which needs its own file, is found.
  const added = await installed.shell(`${setup}\netcdctl user add ada:secret`);
  assert.equal(added.stdout, "User ada created\n", added.stderr);
  await node.interrupt();
});
