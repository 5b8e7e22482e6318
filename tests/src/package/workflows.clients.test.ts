/** Checks the GitHub workflows, and what they release, as far as that is possible without GitHub. */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { Program, type Ran } from "@quorate/testkit/programs";

import { COMMAND_MS, InstalledPackage, packInto, ROOT } from "./installed-package.ts";

const FILES = fs.readdirSync(path.join(ROOT, ".github/workflows")).map((name) => `.github/workflows/${name}`);

function read(file: string): string {
  return fs.readFileSync(path.join(ROOT, file), "utf8");
}

function actionlint(files: readonly string[], input?: string): Promise<Ran> {
  const tool = (name: string): string => peerFile("actionlint", `env/bin/${name}`);
  const args = ["-shellcheck", tool("shellcheck"), ...files];
  return new Program(tool("actionlint"), args, {}, { cwd: ROOT }).complete(input);
}

/** The major version of the newest Node with long-term support, which is the one in our image. */
const NEWEST_NODE = Number(/^FROM node:(\d+)/m.exec(read("deploy/Dockerfile"))![1]);

test("the workflows pass actionlint and shellcheck", async () => {
  const { status, stdout, stderr } = await actionlint(FILES);
  assert.equal(status, 0, stdout + stderr);
});

test("that check finds mistakes in a workflow and in its scripts", async () => {
  const wrong = read(".github/workflows/release.yml")
    .replace("needs: package", "needs: pakage")
    .replace('--all-tags "$image"', "--all-tags $imgae");
  const { status, stdout } = await actionlint(["-"], wrong);
  assert.equal(status, 1);
  assert.match(stdout, /pakage/);
  assert.match(stdout, /shellcheck reported/);
});

test("the scripts and files that the workflows use exist", () => {
  const text = FILES.map(read).join("\n");
  const { scripts } = JSON.parse(read("package.json")) as { readonly scripts: object };
  const used = Array.from(text.matchAll(/npm (?:run ([\w:]+)|(test))/g), ([, a, b]) => a ?? b!);
  assert.ok(used.includes("test") && used.includes("pack"));
  for (const script of used) assert.ok(script in scripts, script);
  for (const file of [".ci/run", "deploy/Dockerfile"]) {
    assert.ok(text.includes(file) && fs.existsSync(path.join(ROOT, file)), file);
  }
});

/** Returns the command of the release workflow's step with this name. */
function stepOf(name: string): string {
  const [, command] = new RegExp(`- name: ${name}\\n +run: (.*)`).exec(read(".github/workflows/release.yml")) ?? [];
  return command ?? assert.fail(`there is no step "${name}"`);
}

function temporary(t: TestContext): string {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-release-"));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  return directory;
}

test("the package requires the Node of our image, and every workflow uses it", () => {
  const { engines } = JSON.parse(read("package.json")) as { readonly engines: { readonly node: string } };
  assert.equal(engines.node, `>=${NEWEST_NODE}`);
  const workflows = FILES.map(read).join("");
  const used = workflows.matchAll(/(?:node-version: "?|image: node:)(\d+)/g).map(([, major]) => Number(major));
  assert.deepEqual(new Set(used), new Set([NEWEST_NODE]));
});

test("a release needs a tag with the package's version, and publishes with the workflow's identity alone", async (t) => {
  const directory = temporary(t);
  const [, version] = /quorate-([\d.]+)\.tgz$/.exec(await packInto(directory))!;
  // This server plays both GitHub, which vouches for the workflow, and the registry.
  const published: (string | undefined)[] = [];
  const server = createServer((request, response) => {
    const { url = "", method, headers } = request;
    const answer = (status: number, body: object) => response.writeHead(status).end(JSON.stringify(body));
    request.resume().on("end", () => {
      if (url.startsWith("/identity")) return answer(200, { value: "of-the-workflow" });
      if (url.endsWith("/oidc/token/exchange/package/quorate") && headers.authorization === "Bearer of-the-workflow") {
        return answer(200, { token: "short-lived" });
      }
      if (method === "PUT" && url === "/quorate") published.push(headers.authorization);
      return answer(method === "PUT" ? 200 : 404, {});
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const step = (name: string, tag: string): Promise<Ran> => {
    const variables = {
      GITHUB_ACTIONS: "true",
      GITHUB_REF_NAME: tag,
      ACTIONS_ID_TOKEN_REQUEST_URL: `${url}/identity`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: "of-the-job",
      npm_config_registry: url,
      npm_config_userconfig: path.join(directory, "npmrc"),
    };
    return new Program("bash", ["-ec", stepOf(name)], variables, { cwd: directory }).complete("", COMMAND_MS);
  };
  const check = "Check that the tag names the package's version";
  assert.deepEqual([(await step(check, "v0.0.0")).status, (await step(check, `v${version}`)).status], [1, 0]);
  const { status, stderr } = await step("Publish", `v${version}`);
  assert.equal(status, 0, stderr);
  assert.deepEqual(published, ["Bearer short-lived"]);
  assert.doesNotMatch(FILES.map(read).join(""), /secrets\./);
});

test("the job that publishes waits for the tests, may prove its identity, and has the npm that is tested above", () => {
  const [job] = /^ {2}package:\n(?: {4}.*\n)+/m.exec(read(".github/workflows/release.yml"))!;
  for (const line of [
    "needs: [test, all-tests]",
    "environment: npm",
    "id-token: write",
    `node-version: ${NEWEST_NODE}`,
  ]) {
    assert.ok(job.includes(` ${line}\n`), line);
  }
});

test("a scanner finds the bundled packages in an installed package", async (t) => {
  installPeer("trivy");
  const installed = new InstalledPackage();
  t.after(() => installed.remove());
  await installed.install();
  const scan = `${peerFile("trivy", "env/bin/trivy")} rootfs --quiet --cache-dir .trivy --format cyclonedx node_modules`;
  const { components } = JSON.parse(await installed.succeeds(scan)) as { components: { purl?: string }[] };
  for (const name of ["ws", "lmdb", "preact", "@noble/hashes"]) {
    const { version } = JSON.parse(read(`node_modules/${name}/package.json`)) as { readonly version: string };
    const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
    assert.ok(
      components.some((each) => each.purl === purl),
      purl,
    );
  }
});
