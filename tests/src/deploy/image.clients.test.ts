/**
 * Tests the container image as far as that is possible without a container engine: it runs the Dockerfile's
 * installation step in a directory, and then starts what the `docker run` line of the guide would start. It needs the
 * npm registry.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import { createRequire } from "node:module";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { Program, run } from "@quorate/testkit/programs";

import { readDeployment } from "../node/deployment.ts";
import { packInto } from "../package/installed-package.ts";
import { IMAGE } from "./image.ts";

const INSTALL_MS = 300_000;

/** Installs the package as the Dockerfile does, with `root` in place of the image's root directory. */
async function install(root: string): Promise<void> {
  fs.mkdirSync(`${root}/tmp`);
  await packInto(`${root}/tmp`);
  const step = IMAGE.steps.find((each) => each.includes("npm install")) ?? assert.fail();
  const script = step.replaceAll("/tmp/", `${root}/tmp/`);
  const prefix = { npm_config_prefix: `${root}/usr/local` };
  const { status, stderr } = await run("sh", ["-c", script], "", INSTALL_MS, prefix);
  assert.equal(status, 0, stderr);
}

test("the documented lines start a node, which runs Ethereum only if a chain is chosen", async (t) => {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-image-"));
  let node: Program | undefined;
  t.after(async () => {
    await node?.killed();
    fs.rmSync(root, { recursive: true });
  });
  await install(root);
  const require = createRequire(`${root}/usr/local/lib/node_modules/quorate/package.json`);
  for (const library of ["pg", "mysql2", "classic-level"]) require(library);

  const host = ownAddress();
  const translated = (text: string): string => {
    return text.replace(/^\//, `${root}/`).replaceAll(/\b(0\.0\.0\.0|127\.0\.0\.1)\b/g, host);
  };
  const [, source = "", target = ""] = /^COPY deploy\/(\S+) (\S+)$/m.exec(readDeployment("Dockerfile"))!;
  fs.mkdirSync(path.dirname(translated(target)), { recursive: true });
  fs.writeFileSync(translated(target), translated(readDeployment(source)));
  const start = (given: Readonly<Record<string, string>>): Program => {
    const all = Object.entries(IMAGE.environment);
    const variables = Object.fromEntries(all.map(([name, value]) => [name, translated(value)]));
    const program = `${root}/usr/local/bin/${IMAGE.entrypoint.join()}`;
    return new Program(program, IMAGE.command.map(translated), { ...variables, ...given });
  };

  // Keep the image's own address here, because loopback needs no TLS. The node refuses before it listens.
  const refused = await start({ QUORATE_HOST: IMAGE.environment["QUORATE_HOST"]! }).complete();
  assert.match(refused.stderr, /needs TLS.*--insecure/);

  const guide = readDeployment("../docs/operating/containers.md");
  const lines: readonly string[] = guide.match(/^docker run .* quorate$/gm) ?? [];
  const servicesOf = async (line: string = assert.fail("no docker run")): Promise<readonly string[]> => {
    const given = Array.from(line.matchAll(/-e (\w+)=(\S+)/g), ([, name = "", value = ""]) => [name, value] as const);
    node = start(Object.fromEntries(given));
    await node.prints(/^n1 serves (.*)\n/m);
    const [check = "", ...args] = IMAGE.healthCheck.map(translated);
    await node.until("the health check passes", async () => (await run(check, args)).status === 0);
    const metrics = await (await fetch(`http://${host}:7500/metrics`)).text();
    return Array.from(metrics.matchAll(/^quorate_service_up\{service="(\w+)"\} 1$/gm), (found) => found[1]!).toSorted();
  };
  assert.deepEqual(await servicesOf(lines[0]), ["chubby", "documents", "etcd", "zookeeper"]);
  assert.equal(await node!.terminate(), 0);
  assert.deepEqual(await servicesOf(lines.find((line) => line.includes("QUORATE_CHAIN"))), ["ethereum"]);
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_chainId" });
  const headers = { "content-type": "application/json" };
  const answer = await fetch(`http://${host}:7507`, { method: "POST", headers, body });
  assert.match(await answer.text(), /"result":"0x7a69"/);
  assert.equal(await node!.terminate(), 0);
});
