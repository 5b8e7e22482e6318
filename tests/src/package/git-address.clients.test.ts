/** Installs the package from a Git address, with the lines of the README and of the install page. */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program, type Variables } from "@quorate/testkit/programs";

import { blocksOf, exampleOf } from "./documented-code.ts";
import { COMMAND_MS, copyRepository, packInto } from "./installed-package.ts";

/** The address that the pages show, for which the tests put in a local one. */
const SHOWN = "git+https://github.com/OWNER/quorate.git";
/** The package manager downloads the repository's dependencies, and builds the package. */
const INSTALL_MS = 600_000;
const MANAGERS = ["package-managers", "bun"].map((peer) => peerFile(peer, "node_modules/.bin"));

const root = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-git-"));
const repository = path.join(root, "quorate");

before(async () => {
  await copyRepository(repository);
  const commit = "git -c user.name=test -c user.email=test@example.com commit --quiet --message test";
  await succeeds(`git init --quiet && git add --all && ${commit}`, repository);
  await succeeds(`tar -xzf ${await packInto(root)}`, root);
});
after(() => fs.rmSync(root, { recursive: true }));

async function succeeds(script: string, cwd: string, variables: Variables = {}): Promise<string> {
  const all = { PATH: [process.env["PATH"], ...MANAGERS].join(":"), ...variables };
  const { status, stdout, stderr } = await new Program("sh", ["-ec", script], all, { cwd }).complete("", INSTALL_MS);
  assert.equal(status, 0, stdout + stderr);
  return stdout;
}

/** Returns the first block of a page that has this text, with the local address in it. */
function blockWith(text: string, page: string = "docs/start/package.md"): string {
  const { code } = blocksOf(page).find((block) => block.code.includes(text)) ?? assert.fail(`${page} lacks ${text}`);
  return code.replaceAll(SHOWN, `git+file://${repository}`);
}

/** Runs a script in a new project, and checks that it has installed exactly the files of `npm run pack`. */
async function projectAfter(t: TestContext, script: string): Promise<string> {
  const project = temporaryDirectory(t);
  await succeeds(`npm init --yes\n${script}`, project);
  const addedByManagers = "--exclude=node_modules --exclude=.bun-tag";
  await succeeds(`diff --recursive ${addedByManagers} ${root}/package node_modules/quorate/`, project);
  return project;
}

test("npm installs the package from Git, and the README's lock and cron job outlive the leader", async (t) => {
  const [install = "", command = ""] = blockWith(SHOWN, "README.md").split("\n");
  const project = await projectAfter(t, install);
  // npx does not forward signals, so the cluster gets a process group that the test can end.
  const flags = [...command.split(/ +#/)[0]!.split(" "), "--port-base", "0", "--json"];
  const up = new Program("setsid", flags, {}, { cwd: project });
  atEnd(t, () => (process.kill(-up.pid, "SIGTERM"), up.ended(COMMAND_MS)));
  const [ready] = await up.prints(/^.*"event":"ready".*\n/m, COMMAND_MS);
  const nodes: readonly { name: string; pid: number; etcd: string; http: string }[] = JSON.parse(ready).nodes;
  const cluster = { QUORATE_ENDPOINTS: nodes.map(({ etcd }) => etcd).join() };

  fs.writeFileSync(path.join(project, "invoice.mts"), exampleOf("A lock in a service"));
  fs.writeFileSync(path.join(project, "job.mts"), exampleOf("A cron job"));
  const job = new Program("node", ["job.mts"], cluster, { cwd: project });
  atEnd(t, () => job.kill());
  await job.prints(/cleaning up/, COMMAND_MS);
  assert.equal(await succeeds("node invoice.mts", project, cluster), "invoice 1\n");

  const { groups } = JSON.parse(await succeeds(`npx quorate status --json --endpoints ${nodes[0]!.http}`, project));
  const { leader } = groups.find(({ name }: { name: string }) => name === "etcd");
  process.kill(nodes.find(({ name }) => name === leader)!.pid, "SIGKILL");
  const printed = job.stdout;
  assert.equal(await succeeds("node invoice.mts", project, cluster), "invoice 2\n");
  await job.until("the job runs again", () => job.stdout.includes("cleaning up", printed.length), COMMAND_MS);
});

test("pnpm installs the same package, once it may build it", async (t) => {
  await projectAfter(t, `echo '${blockWith("allowBuilds")}' >pnpm-workspace.yaml\n${blockWith("pnpm add")}`);
});

test("Bun installs the same package, once npm has packed it", async (t) => {
  await projectAfter(t, blockWith("bun add"));
});
