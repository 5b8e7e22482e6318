/**
 * Installs the package with each package manager, in its default settings, and uses the client and every kind of node.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, before, describe, test } from "node:test";

import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";

import { ENTRY_POINTS } from "./documented-code.ts";
import { COMMAND_MS, packInto } from "./installed-package.ts";
import { LocalRegistry } from "./local-registry.ts";
import { STORE_A_DOCUMENT } from "./programs.ts";

const PNPM = peerFile("package-managers", "node_modules/.bin/pnpm");
const YARN = peerFile("package-managers", "node_modules/.bin/yarn");
const BUN = peerFile("bun", "node_modules/.bin/bun");

/** For each package manager: the command that adds a package, and those that run a file and a package's command. */
const MANAGERS = {
  npm: { add: "npm install", node: "node", exec: "npx" },
  pnpm: { add: `${PNPM} add`, node: "node", exec: `${PNPM} exec` },
  Yarn: { add: `${YARN} add`, node: `${YARN} node`, exec: YARN },
  Bun: { add: `${BUN} add`, node: BUN, exec: `${BUN} run --bun` },
};

/** Uses a test cluster and an embedded node. Each must put its large values on disk, which needs lmdb's binary. */
const NODES = `
  import assert from "node:assert/strict";
  import fs from "node:fs";
  import os from "node:os";
  import { Node } from "quorate/node";
  import { Cluster } from "quorate/testing";
  ${STORE_A_DOCUMENT}
  const services = ["etcd", "documents"];
  async function use(q, http, directory) {
    const large = "x".repeat(500_000);
    // A node writes its values to disk once it has 2 MiB of them.
    for (let i = 0; i < 6; i++) await q.put("large " + i, large);
    assert.equal(await q.get("large 0"), large);
    await storeDocument("http://" + http);
    const hasValues = () => fs.readdirSync(directory, { recursive: true }).some((file) => file.endsWith(".mdb"));
    while (!hasValues()) await new Promise((resolve) => setTimeout(resolve, 20));
  }
  const cluster = await Cluster.start({ nodes: 1, services });
  await use(cluster.connect(), cluster.address("n1", "http"), os.tmpdir());
  await cluster.close();
  const node = new Node({ name: "n1", dataDir: "data", services, flags: { portBase: 0, documentsAnonymous: true } });
  await node.start();
  await use(node.connect(), node.address("http"), "data");
  await node.close();`;

/** Loads every entry point and takes a lock, in a process that cannot load native code. */
const CLIENT = `
  process.dlopen = (_, file) => (console.error("loaded " + file), process.exit(1));
  for (const name of ${JSON.stringify(ENTRY_POINTS)}) await import(name);
  const q = (await import("quorate")).connect(process.argv[2]);
  await q.lock("a", (lock) => lock.put("greeting", "hello"));
  console.log(await q.get("greeting"));
  await q.close();`;

/** The optional packages of an application that has not upgraded them. The registry also has a newer `pg`. */
const OLD = {
  pg: "8.20.0",
  mysql2: "2.3.3",
  "@ethereumjs/util": "9.1.0",
  "classic-level": "1.4.1",
  secp256k1: "3.8.1",
};

/** Prints why transactions cannot use each database. */
const OLD_PACKAGES = `
  import { Transactions } from "quorate/transactions";
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  for (const [name, url] of Object.entries({ a: "postgres://127.0.0.1:1/a", b: "mysql://127.0.0.1:1/b" })) {
    const transactions = new Transactions({ participants: { [name]: url }, logger });
    await transactions.run(async () => {}).catch((error) => console.log(error.message.replace("nothing was committed: ", "")));
    await transactions.close();
  }`;

const root = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-managers-"));
const registry = new LocalRegistry();
before(async () => {
  await registry.start(await packInto(root));
  await registry.publishBinaries();
  for (const [name, version] of Object.entries(OLD)) await registry.publishStub(name, version, root);
  await registry.publishStub("pg", "8.23.1", root);
});
after(() => {
  registry.close();
  fs.rmSync(root, { recursive: true });
});

for (const [name, { add, node, exec }] of Object.entries(MANAGERS)) {
  describe(name, () => {
    const [project, home, temporary] = ["project", "home", "tmp"].map((folder) => path.join(root, name, folder)) as [
      string,
      string,
      string,
    ];

    function start(command: string, cwd: string = project): Program {
      // Drop the settings that `npm test` exports, and use an empty home, so that no cache or configuration applies.
      const inherited = Object.keys(process.env).filter((key) => /^(npm_|XDG_|CI$)/i.test(key));
      const variables = {
        ...Object.fromEntries(inherited.map((key) => [key, undefined])),
        HOME: home,
        TMPDIR: temporary,
        YARN_NPM_REGISTRY_SERVER: registry.url,
        YARN_UNSAFE_HTTP_WHITELIST: "127.0.0.1",
        YARN_ENABLE_TELEMETRY: "0",
      };
      return new Program("sh", ["-c", `exec ${command}`], variables, { cwd });
    }

    async function succeeds(command: string, cwd?: string): Promise<string> {
      const { status, stdout, stderr } = await start(command, cwd).complete("", COMMAND_MS);
      assert.equal(status, 0, stdout + stderr);
      return stdout + stderr;
    }

    before(() => {
      for (const folder of [project, home, temporary]) fs.mkdirSync(folder, { recursive: true });
      const files = {
        "package.json": "{}",
        ".npmrc": `registry=${registry.url}\n`,
        "nodes.mjs": NODES,
        "client.mjs": CLIENT,
      };
      for (const [file, text] of Object.entries(files)) {
        fs.writeFileSync(path.join(project, file), text);
      }
    });

    test("the package installs, and has no script to run", async () => {
      assert.doesNotMatch(await succeeds(`${add} quorate`), /script|built|blocked/i);
      assert.equal(fs.existsSync(path.join(project, ".pnp.cjs")), name === "Yarn");
    });

    test("a test cluster and an embedded node store large values and documents", async () => {
      assert.equal(await succeeds(`${node} nodes.mjs`), "");
    });

    test("quorate up serves a client that loads no native code, and can be backed up", async (t) => {
      // Not every package manager forwards signals, so the cluster gets a process group that the test can end.
      const up = start(`setsid ${exec} quorate up --port-base 0 --json`);
      t.after(() => {
        if (!up.isEnded) process.kill(-up.pid, "SIGTERM");
        return up.ended(COMMAND_MS);
      });
      const [ready] = await up.prints(/^.*"event":"ready".*\n/m, COMMAND_MS);
      const [{ etcd, http }] = JSON.parse(ready).nodes;
      assert.equal(await succeeds(`${node} client.mjs ${etcd}`), "hello\n");
      await succeeds(`${exec} quorate backup monday --endpoints ${http}`);
      assert.doesNotMatch(up.stdout + up.stderr, /cannot/);
    });

    test("a service that lacks its optional packages names them", async () => {
      const flags = "--name n1 --data-dir chain --port-base 0 --services ethereum";
      const { stderr } = await start(`${exec} quorate serve ${flags}`).complete("", COMMAND_MS);
      assert.match(stderr, /ethereum needs other packages: .* are not installed/);
    });

    test("installing leaves an application's old packages alone, and a feature that needs newer ones says so", async () => {
      const folder = path.join(root, name, "old");
      fs.mkdirSync(folder);
      fs.copyFileSync(path.join(project, ".npmrc"), path.join(folder, ".npmrc"));
      const write = (file: string, text: string) => fs.writeFileSync(path.join(folder, file), text);
      write("package.json", "{}");
      write("old.mjs", OLD_PACKAGES);
      await succeeds(
        `${add} ${Object.entries(OLD)
          .map((each) => each.join("@"))
          .join(" ")}`,
        folder,
      );
      // The old version of `pg` is now only locked, so a package manager is free to replace it. The others are pinned.
      const dependencies = { ...OLD, pg: `^${OLD.pg}` };
      write("package.json", JSON.stringify({ dependencies }));
      for (const lock of ["yarn.lock", "pnpm-lock.yaml", "bun.lock"].filter((file) =>
        fs.existsSync(path.join(folder, file)),
      )) {
        const text = fs.readFileSync(path.join(folder, lock), "utf8");
        write(lock, text.replaceAll(/(^"pg@npm:|pg: "npm:|specifier: |"pg": ")8\.20\.0/gm, "$1^8.20.0"));
      }
      assert.doesNotMatch(await succeeds(`${add} quorate`, folder), /peer|ERESOLVE/i);
      const printed = await succeeds(`${node} old.mjs`, folder);
      assert.match(printed, /^a: pg 8\.20\.0 is installed, but Quorate needs \^8\.\d+: npm install pg@/m);
      assert.match(printed, /^b: mysql2 2\.3\.3 is installed, but Quorate needs \^3\.\d+: npm install mysql2@/m);
      const flags = "--name n1 --data-dir chain --port-base 0 --services ethereum";
      const { stderr } = await start(`${exec} quorate serve ${flags}`, folder).complete("", COMMAND_MS);
      assert.match(stderr, /@ethereumjs\/util 9\.1\.0 is installed, but Quorate needs \^10/);
    });
  });
}
