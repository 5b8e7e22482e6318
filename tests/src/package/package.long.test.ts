/** Installs the package and runs the examples of the README. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { publint } from "publint";

import { exampleOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";

const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

test("the package declares its ordinary dependencies with ranges, and bundles none of them", () => {
  const read = (file: string) => JSON.parse(fs.readFileSync(path.join(installed.directory, file), "utf8"));
  const { dependencies } = read("node_modules/quorate/package.json");
  const dist = path.join(installed.directory, "node_modules/quorate/dist");
  const chunks = fs.readdirSync(dist).filter((file) => file.endsWith(".js"));
  // The bundler writes the path of each module above its code.
  const code = chunks.map((file) => fs.readFileSync(path.join(dist, file), "utf8")).join("\n");
  const bundled = new Set(code.match(/(?<=^\/\/ node_modules\/)[^/]+/gm));
  assert.ok(bundled.has("jose"));
  for (const name of ["ws", "pino", "yaml"]) assert.ok(name in dependencies, name);
  for (const [name, range] of Object.entries(dependencies)) {
    assert.equal(range, `^${read(`node_modules/${name}/package.json`).version}`);
    assert.ok(!bundled.has(name), name);
  }
});

test("publint finds no fault in the manifest", async () => {
  const pkgDir = path.join(installed.directory, "node_modules/quorate");
  const { messages } = await publint({ pkgDir, pack: false, level: "warning" });
  assert.deepEqual(messages, []);
});

test("the package has the licences of what it bundles", () => {
  const file = path.join(installed.directory, "node_modules/quorate/THIRD-PARTY-LICENSES");
  const notices = fs.readFileSync(file, "utf8").split("-".repeat(80));
  for (const name of ["preact", "jose", "@noble/hashes"]) {
    const own = new RegExp(`^${name} .*\\n(.+\\n)*Copyright`, "m");
    assert.match(notices.find((text) => own.test(text)) ?? "", /Permission is hereby granted/, name);
  }
});

test("the watchdog ends the command of a killed lock holder", async (t) => {
  const flags = "--name n1 --data-dir locks --port-base 0 --services etcd";
  const node = installed.start(`npx quorate serve ${flags}`);
  t.after(() => node.kill());
  const [, address] = await node.prints(/n1 serves .*etcd ([\d.:]+)/, COMMAND_MS);
  installed.write("job.sh", 'trap "echo ended; exit" TERM; kill -9 $PPID; sleep 100 & wait');
  const { stdout } = await installed.shell(`npx quorate lock run job --endpoints ${address} sh job.sh | cat`);
  assert.equal(stdout, "ended\n");
});

test("large values are on disk where lmdb's binary is installed, and in memory where it is not", async (t) => {
  const file = path.join(installed.directory, "node_modules/quorate/package.json");
  const { optionalDependencies } = JSON.parse(fs.readFileSync(file, "utf8"));
  assert.ok(`@lmdb/lmdb-${process.platform}-${process.arch}` in optionalDependencies);
  const flags = "--name n1 --data-dir large --port-base 0 --services etcd --checkpoint-bytes 1048576";
  const serve = () => {
    const node = installed.start(`npx quorate serve ${flags}`);
    t.after(() => node.kill());
    return node;
  };
  installed.write(
    "large.mjs",
    `import { connect } from "quorate";
    const q = connect(process.argv[2]);
    for (let i = 0; i < 20; i++) await q.put(\`key \${i}\`, "x".repeat(500_000));
    await q.close();`,
  );
  const fill = async () => {
    const node = serve();
    const [, address] = await node.prints(/n1 serves .*etcd ([\d.:]+)/, COMMAND_MS);
    await installed.succeeds(`node large.mjs ${address}`);
    await node.terminate();
    return node.stderr;
  };
  assert.match(await fill(), /large values stay in memory, since the package lmdb cannot be/);

  const link = path.join(installed.directory, "node_modules/@lmdb");
  fs.rmSync(link, { recursive: true, force: true });
  fs.symlinkSync(path.join(ROOT, "node_modules/@lmdb"), link);
  assert.doesNotMatch(await fill().finally(() => fs.rmSync(link)), /lmdb/);
  const refusing = serve();
  const refusal = /the values in \S+ cannot be read, since the package lmdb/;
  await refusing.until("it refuses", () => refusal.test(refusing.stderr), COMMAND_MS);
});

test("the guides and examples name the versions of the optional packages that the code checks", () => {
  const folder = path.join(installed.directory, "node_modules/quorate");
  const { peerVersions } = JSON.parse(fs.readFileSync(`${folder}/package.json`, "utf8"));
  const mentions = fs
    .readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((file) => /\.(md|mjs)$/.test(file))
    .map((file) => fs.readFileSync(path.join(folder, file), "utf8"))
    .flatMap((text) => Array.from(text.matchAll(/([\w@/-]+)(?:@\^?|` )([\d.]+)(?=$| [\w@-]+[/@]| or newer)/gm)))
    .filter(([, name]) => Object.hasOwn(peerVersions, name!));
  assert.ok(mentions.length >= 5);
  for (const [text, name, version] of mentions) assert.equal(version, peerVersions[name!], text);
});

test("a lock protects a service, and a cluster runs in a test", async () => {
  const lock = installed.write("lock.ts", exampleOf("A lock in a service"));
  const program = `
    import { spawnSync } from "node:child_process";
    import { connect } from "quorate";
    import { Cluster } from "quorate/testing";
    const cluster = await Cluster.start({ nodes: 1 });
    const env = { ...process.env, QUORATE_ENDPOINTS: cluster.endpoints.join(",") };
    for (let i = 0; i < 2; i++) {
      spawnSync(process.execPath, [${JSON.stringify(lock)}], { env, stdio: "inherit" });
    }
    await cluster.close();`;
  installed.write("service.mjs", program);
  const { status, stdout, stderr } = await installed.shell("node service.mjs");
  assert.deepEqual([status, stdout], [0, "invoice 1\ninvoice 2\n"], stderr);
  installed.write("leader.test.ts", exampleOf("A cluster in a test", "docs/start/package.md"));
  const tested = await installed.shell("node --test leader.test.ts");
  assert.equal(tested.status, 0, tested.stdout + tested.stderr);
});

test("replicated state survives a restart", async () => {
  const page = "docs/guides/replicated-state.md";
  installed.write("seats.ts", exampleOf("Replicate state inside your service", page));
  const { stdout, stderr } = await installed.shell(`sh -c "node seats.ts && node seats.ts"`);
  assert.equal(stdout, "Ada\n".repeat(6), stderr);
});

test("Raft works in a page, and in the simulator", async (t) => {
  const lab = installed.start(exampleOf("See Raft work", "docs/start/package.md"));
  t.after(() => lab.kill());
  const [url] = await lab.prints(/http:\S+/, COMMAND_MS);
  for (const file of ["", "main.js"]) assert.equal((await fetch(`${url}${file}`)).status, 200);
  const { stdout } = await installed.shell("npx quorate simulate raft --seeds 2");
  assert.match(stdout, /a leader is elected/);
});

test("an error of a program shows a short line of the package", async () => {
  installed.write("lonely.mjs", `await (await import("quorate")).connect("a:1", { timeoutMs: 1 }).get("a");`);
  const { status, stderr } = await installed.shell("node lonely.mjs");
  assert.equal(status, 1);
  assert.match(stderr, /QuorateError: no node answers at a:1/);
  assert.ok(stderr.length < 3000, stderr);
});

test("a cluster runs from the package", async (t) => {
  const up = installed.start("npx quorate up --port-base 0");
  t.after(() => up.kill());
  const [, address] = await up.prints(/Status page +(\S+)/, COMMAND_MS);
  const page = await (await fetch(address!)).text();
  const [, script] = /<script [^>]*src="([^"]+)"/.exec(page)!;
  assert.match(await (await fetch(new URL(script!, address))).text(), /^import/);
  const [, put] = await up.prints(/Write a key +(.+)/, COMMAND_MS);
  const written = await installed.shell(put!);
  assert.equal(written.status, 0, written.stderr);
  await up.interrupt();
  const { stderr } = await installed.shell(
    "npx quorate serve --name n1 --data-dir eth --port-base 0 --services ethereum",
  );
  assert.match(stderr, /ethereum needs other packages: .*: npm install .*@ethereumjs\/vm@\^10\.1\.3 classic-level/);
});

test("types and values are the same for every kind of module", async () => {
  installed.write(
    "service.cts",
    `import { connect, type Lock, Quorate, QuorateError } from "quorate";
    import { Chubby } from "quorate/chubby";
    import { SharedDocument } from "quorate/documents";
    import { Node } from "quorate/node";
    import { Cluster } from "quorate/testing";
    import { Transactions } from "quorate/transactions";
    // Frameworks for dependency injection take a class as a token only if its constructor is public.
    export const token: new (...args: never[]) => InstanceType<typeof Quorate> = Quorate;
    export const clients = [Chubby, SharedDocument, Transactions];
    export async function work(node: Node): Promise<string | undefined> {
      const cluster: Cluster = await Cluster.start({ nodes: 3 });
      const clients = [connect(cluster.endpoints), node.connect()];
      const token: number = await clients[0]!.lock("a", (lock: Lock) => lock.token);
      // @ts-expect-error A watch has to begin before the first change.
      for await (const change of clients[0]!.watch("a")) console.log(change);
      for await (const { value } of await clients[0]!.watch("a", { after: token })) return value;
      throw new QuorateError("lost", "");
    }`,
  );
  await installed.succeeds("cp service.cts service.mts");
  const compiler = path.join(ROOT, "node_modules/typescript/bin/tsc");
  const types = path.join(ROOT, "node_modules/@types");
  for (const module of ["nodenext", "preserve --moduleResolution bundler"]) {
    const flags = `--noEmit --strict --target es2022 --types node --typeRoots ${types}`;
    const compiled = await installed.shell(`node ${compiler} ${flags} --module ${module} service.cts service.mts`);
    assert.equal(compiled.status, 0, compiled.stdout);
  }
  installed.write(
    "all.cjs",
    `const { connect, QuorateError } = require("quorate"), { Transactions } = require("quorate/transactions");
    const { Cluster } = require("quorate/testing"), { Chubby } = require("quorate/chubby");
    import("quorate/node").then(async ({ Node }) => {
      console.log(...[connect, Cluster, Transactions, Chubby, Node].map((each) => each.name));
      const node = new Node({ name: "n1", dataDir: "own" });
      await node.start();
      const q = node.connect();
      await q.close();
      console.log(await q.get("a").catch((error) => error instanceof QuorateError));
      const cell = new Chubby({ endpoints: ["127.0.0.1:1"], timeoutMs: 1 });
      console.log(await cell.list("/").catch((error) => error instanceof QuorateError));
      await node.close();
    });`,
  );
  const { stdout } = await installed.shell("node all.cjs");
  assert.equal(stdout, "connect Cluster Transactions Chubby Node\ntrue\ntrue\n");
});
