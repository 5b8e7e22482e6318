/**
 * Tests the protocol libraries and the lab from the installed package: their documented examples, and bundling them.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { after, before, test } from "node:test";
import { gzipSync } from "node:zlib";

import { build, type BuildOptions } from "esbuild";

import { blocksOf, ENTRY_POINTS, filesOf, guideExamples, LIBRARIES, withChecks } from "./documented-code.ts";
import { STORE_A_DOCUMENT } from "./programs.ts";
import { InstalledPackage, ROOT } from "./installed-package.ts";

const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

async function bundled(contents: string, options: BuildOptions = {}): Promise<string> {
  const { outputFiles, warnings } = await build({
    stdin: { contents, resolveDir: installed.directory },
    bundle: true,
    minify: true,
    format: "esm",
    ...options,
    write: false,
  });
  assert.deepEqual(warnings, []);
  return outputFiles[0]!.text;
}

/**
 * Collects the `@example` code from these folders of the package's type declarations, keyed by class or function name.
 */
function examplesIn(folders: readonly string[]): ReadonlyMap<string, string> {
  const texts = folders.flatMap((folder) => {
    const directory = path.join(installed.directory, "node_modules/quorate/dist/types", folder);
    return fs
      .readdirSync(directory, { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(".ts"))
      .map((file) => fs.readFileSync(path.join(directory, file), "utf8"));
  });
  const found = texts.join("").matchAll(/@example((?:[^*]|\*(?!\/))*)\*\/\s*export declare \w+ (\w+)/g);
  return new Map(Array.from(found, ([, code, name]) => [name!, code!.replaceAll(/^\t*\* ?/gm, "")]));
}

test("the guide has an example that runs for each library", async () => {
  const examples = guideExamples();
  const files = [...examples.keys()];
  assert.deepEqual(new Set(files.map((file) => file.split("-")[0])), new Set(LIBRARIES));
  for (const [file, code] of examples) {
    assert.match(code, /^expectSame/m, file);
    installed.write(file, code);
  }
  installed.write("guide.mjs", files.map((file) => `import "./${file}";`).join(""));
  await installed.succeeds("node guide.mjs");
});

test("each class and function of the libraries has an @example that runs", async () => {
  const require = createRequire(path.join(installed.directory, "package.json"));
  const files = LIBRARIES.flatMap((library) => {
    const all = Object.entries<object>(require(`quorate/${library}`));
    const header = `import { ${all.map(([name]) => name).join()} } from "quorate/${library}";`;
    const examples = examplesIn(
      library === "lab" ? ["protocols/kernel", "lab"] : ["runtime/host", "libraries", `protocols/${library}`],
    );
    return all
      .filter(([name, value]) => typeof value === "function" && !/Error$|^Malformed/.test(name))
      .flatMap(([name]) => {
        const code = examples.get({ raftDefaults: "leaderDefaults", array: "list" }[name] ?? name) ?? "";
        assert.ok(code.includes(name), `quorate/${library}: ${name} has no example`);
        // Skip this example, because it listens on a fixed port forever. The WebSocket transport's conformance tests
        // cover the relay instead.
        if (name === "webSocketRelay") return [];
        // This one needs a browser, where `tabs.clients.test.ts` tests it.
        if (name === "openStoredReplica") return [];
        return installed.write(`${library}-${name}.mjs`, `${header}{${withChecks(code)}}`);
      });
  });
  installed.write("all.mjs", files.map((file) => `import ${JSON.stringify(file)};`).join(""));
  await installed.succeeds("node all.mjs");
});

test("the tutorial's commands print what it shows", async () => {
  const guide = "docs/guides/writing-a-protocol.md";
  for (const [file, code] of filesOf(guide)) installed.write(file, code);
  const page = fs.readFileSync(path.join(ROOT, guide), "utf8");
  const sessions = [...page.matchAll(/^\$ (?:npx )?(.*)\n([^$`]*)/gm)];
  assert.ok(sessions.length > 5);
  for (const [, command, shown] of sessions) {
    // Unset NODE_TEST_CONTEXT, which would suppress the nested test runner's exit status.
    const { status, stdout, stderr } = await installed.shell(
      `PATH="node_modules/.bin:$PATH" env -u NODE_TEST_CONTEXT ${command}`,
    );
    assert.equal(status, /(protocol|strict)\.ts/.test(command!) ? 1 : 0, `${command}\n${stdout}${stderr}`);
    for (const part of shown!.split("…\n")) assert.ok(stdout.includes(part), `${command}\n${stdout}`);
  }
});

test("types follow from the classes", async () => {
  installed.write(
    "typed.cts",
    `import { Raft, raftDefaults } from "quorate/consensus";
    import { counter, mapOf, Replica as Copy } from "quorate/crdt";
    import { type Context, defineProtocol, type Process, Simulation, type VocabularyOf } from "quorate/lab";
    ${ENTRY_POINTS.map((name, i) => `export * as all${i} from "${name}";`).join("")}
    const create = () => new Raft(raftDefaults({ voters: ["a"] }));
    const cluster = new Simulation({ seed: 1, nodes: ["a"], create });
    cluster.request("a", { type: "propose", data: Uint8Array.of(1) }, (response) => response.type === "committed" && response.index);
    export const index: number | undefined = cluster.process("a")?.commitIndex;
    // @ts-expect-error Raft has no such request.
    cluster.request("a", { type: "launch" });
    type V = VocabularyOf<{ Request: number; Response: number }>;
    class Echo implements Process<V> {
      count = 0;
      onStart() {}
      onMessage() {}
      onRequest(ctx: Context<V>, id: number, request: number) { ctx.reply(id, request); }
    }
    defineProtocol<V, Echo>({
      create: () => new Echo(),
      request: (_random, number) => number,
      invariants: { counts: (nodes) => nodes.every((node) => node.count >= 0) },
      responses: { echoes: ({ request, response }) => response - request === 0 },
    });
    // @ts-expect-error A counter has no elements.
    new Copy(mapOf(counter), "a").mutate((cart) => cart.at("milk").add("x"));`,
  );
  const compiler = path.join(ROOT, "node_modules/typescript/bin/tsc");
  const types = `--types node --typeRoots ${path.join(ROOT, "node_modules/@types")}`;
  await installed.succeeds(`node ${compiler} --strict --target es2022 --module nodenext --noEmit ${types} typed.cts`);
});

test("a browser project compiles without the types of Node, and the package has the contract", async () => {
  installed.write(
    "browser.mts",
    `import { commitCodecs, TwoPhaseCommit } from "quorate/commit";
    import { storageConformance } from "quorate/process";
    import { indexedDbStorage, messagePortTransport, open, webSocketTransport } from "quorate/consensus";
    import { run } from "quorate/process";
    const transport = messagePortTransport({ b: new MessageChannel().port1, c: new Worker("c.js") });
    const host = { name: "a", members: ["a"], transport, storage: indexedDbStorage("a"), logger: console };
    webSocketTransport({ connect: (url) => new WebSocket(url) });
    storageConformance(indexedDbStorage);
    const machine = { apply: (line: string) => line.length, snapshot: () => [], restore() {} };
    export const length: number = await (await open({ ...host, machine })).execute("line");
    const member = await run({ ...host, process: new TwoPhaseCommit(), codecs: commitCodecs });
    // @ts-expect-error The protocol has no such request.
    await member.request({ type: "launch" });`,
  );
  const compiler = path.join(ROOT, "node_modules/typescript/bin/tsc");
  const flags = "--noEmit --strict --target es2022 --module preserve --moduleResolution bundler";
  await installed.succeeds(`node ${compiler} ${flags} browser.mts`);
  assert.match(await installed.succeeds("cat node_modules/quorate/protocols/kernel/PROTOCOL.md"), /## K21/);
});

test("a bundle for browsers has only what the program uses", async () => {
  const only = (name: string, library: string) => bundled(`export { ${name} } from "quorate/${library}";`);
  const { length } = gzipSync(await only("VectorClock", "clocks"));
  assert.ok(length <= 2000, `a vector clock has ${length} bytes`);
  for (const [library, kept, dropped, text] of [
    ["consensus", "Raft", "Zab", "newLeader"],
    ["crdt", "Replica, counter", "Doc, SharedText", "DocumentError"],
    ["crdt", "Doc, SharedText", "Replica", "duplicateActor"],
    ["crdt", "Replica, counter", "openStoredReplica", "indexedDB"],
    ["commit", "TwoPhaseCommit", "PaxosCommit", "acceptors"],
    ["lab", "Simulation", "check", "exhaustive"],
  ] as const) {
    assert.ok((await only(dropped, library)).includes(text), `${dropped} has ${text}`);
    assert.ok(!(await only(kept, library)).includes(text), `${kept} has ${text}`);
  }
});

// These bundles have no banner, so the ES module cannot load `ws`, as the install page says. Only the CommonJS bundle
// therefore opens a WebSocket here. The next test opens one from an ES module.
for (const format of ["esm", "cjs"] as const) {
  test(`the clients run from a bundle for servers (${format}), without optional packages`, async () => {
    const program = `
      import { connect } from "quorate";
      import { Chubby } from "quorate/chubby";
      import { Transactions } from "quorate/transactions";
      ${STORE_A_DOCUMENT}
      export async function work(etcd, http) {
        const q = connect(etcd);
        await q.lock("a", (lock) => lock.put("b", "1"));
        ${format === "cjs" ? "await storeDocument(http);" : ""}
        console.log(await q.get("b"), typeof Chubby, typeof Transactions);
        await q.close();
      }`;
    const file = `bundle.${format === "esm" ? "mjs" : "cjs"}`;
    installed.write(file, await bundled(program, { platform: "node", format }));
    installed.write(
      "service.mjs",
      `import { Cluster } from "quorate/testing";
      import { work } from "./${file}";
      const cluster = await Cluster.start({ nodes: 1, services: ["etcd", "documents"] });
      await work(cluster.endpoints, "http://" + cluster.address("n1", "http"));
      await cluster.close();`,
    );
    assert.equal(await installed.succeeds("node service.mjs"), "1 function function\n");
  });
}

test("with the guide's banner, a bundle that is an ES module can use the clients that need ws", async () => {
  installed.write(
    "server.js",
    `import { Chubby } from "quorate/chubby";
    import { Mesh } from "quorate/mesh";
    ${STORE_A_DOCUMENT}
    // Without ws, the client would use the global WebSocket, and this test would pass although ws cannot be loaded.
    delete globalThis.WebSocket;
    await storeDocument("http://" + process.argv[2]);
    const cell = new Chubby({ endpoints: [process.argv[2]] });
    const mesh = await Mesh.join({ name: "a", listen: "127.0.0.1:0" });
    console.log(Array.isArray(await cell.list("/")), mesh.members.length);
    await Promise.all([cell.close(), mesh.close()]);`,
  );
  const command = blocksOf("docs/start/package.md").find(({ code }) => code.includes("--banner"))!.code;
  await installed.succeeds(command.replace("npx esbuild", path.join(ROOT, "node_modules/.bin/esbuild")));
  installed.write(
    "cell.mjs",
    `import { execSync } from "node:child_process";
    import { Cluster } from "quorate/testing";
    const cluster = await Cluster.start({ nodes: 1, services: ["chubby", "documents"] });
    execSync("node dist/server.mjs " + cluster.address("n1", "http"), { stdio: "inherit" });
    await cluster.close();`,
  );
  assert.equal(await installed.succeeds("node cell.mjs"), "true 1\n");
});
