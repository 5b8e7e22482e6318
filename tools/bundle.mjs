/**
 * Bundles the `quorate` command, which halves its startup time. Without bundles, Node spends most of that time finding
 * and compiling several hundred modules.
 *
 * One bundle has the commands that run a node, another has the commands that manage a cluster, and each service that
 * runs in its own thread gets a bundle too. The first two come with V8's code cache from an earlier run.
 * `apps/cli/bin/quorate.mjs` and the nodes of test clusters use the bundles until the next build.
 */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { connect } from "node:http2";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";

import { cacheOf } from "../apps/cli/bin/bundle.mjs";
import { workspaces } from "./workspaces.mjs";

const DIRECTORY = "apps/cli/dist/bundle";
const MAIN = 'export * from "./apps/cli/dist/main.js";';
const TEST_NODE = 'export { runNode } from "./package/dist/cluster/node-worker.js";';
const THREAD = "apps/server/dist/threads/service-worker.js";
/**
 * The bundles to build. `included` matches the dynamically imported modules that go into a bundle. All other dynamic
 * imports, such as the lab's, stay separate files. With `isEager`, the included modules are evaluated at startup: see
 * {@link withStaticImports}.
 */
const BUNDLES = {
  node: {
    contents: MAIN + TEST_NODE,
    included:
      /^@quorate\/(?!ethereum)|\/(serve|(?<!(ethereum|documents)\/dist\/)prepare|(agent|etcd)\/run|zookeeper\/commands)\.js$/,
    isEager: true,
  },
  commands: {
    contents: MAIN,
    included:
      /\/(up|status|completion|(members|consensus|kv|backup|tx|locks)\/commands|status\/members|locks\/(run|watchdog)|chubby\/(files|daemons))\.js$/,
  },
  ethereum: { entry: THREAD, included: /ethereum\/dist\/prepare\.js$/, isEager: true },
  documents: { entry: THREAD, included: /documents\/dist\/prepare\.js$/, isEager: true },
};
/** The bundles for which {@link saveCode} saves V8's code cache. */
const CACHED = ["node", "commands"];

/** Bundles the build unless the bundle is up to date. The working directory must be the root. */
export async function bundle() {
  const builds = workspaces()
    .map((directory) => path.resolve(directory, "dist/src.tsbuildinfo"))
    .filter((file) => existsSync(file));
  const compiledMs = Math.max(...builds.map((file) => statSync(file).mtimeMs));
  const manifest = `${DIRECTORY}/builds.json`;
  if (existsSync(manifest) && statSync(manifest).mtimeMs > compiledMs) {
    // A code cache is missing if another version of Node made the caches, or if an earlier run was interrupted.
    const isComplete = CACHED.every((name) => existsSync(cacheOf(name) ?? ""));
    if (!isComplete) await saveCode();
    return;
  }
  rmSync(DIRECTORY, { recursive: true, force: true });
  // Import esbuild lazily, because `setup.mjs` may have to install it first.
  const { build } = await import("esbuild");
  for (const [name, { contents, entry, included, isEager = false }] of Object.entries(BUNDLES)) {
    const outfile = `${DIRECTORY}/${name}.cjs`;
    await build({
      ...(entry ? { entryPoints: [entry] } : { stdin: { contents, resolveDir: process.cwd() } }),
      outfile,
      bundle: true,
      platform: "node",
      target: "node20.19",
      // Identifiers are not minified, so that stack traces stay readable.
      minifySyntax: true,
      minifyWhitespace: true,
      // Wrap the bundle in the function that its loader, apps/cli/bin/bundle.mjs, calls.
      banner: {
        js: "(function (exports, require, module, __filename, __dirname, importModule, Buffer, performance) {",
      },
      footer: { js: "})" },
      // classic-level cannot be bundled, because it locates its native addon relative to its own path.
      external: ["classic-level"],
      logLevel: "warning",
      plugins: [{ name: "quorate", setup: (hooks) => plugin(hooks, included, isEager) }],
    });
    const source = readFileSync(outfile, "utf8").replaceAll(/\bimport\("(?=\.\/|@quorate\/)/g, 'importModule("');
    writeFileSync(outfile, source);
  }
  // Store relative paths, because the clone may be moved or copied.
  const relative = builds.map((file) => path.relative(DIRECTORY, file));
  writeFileSync(manifest, JSON.stringify({ id: randomUUID(), builds: relative }));
  await saveCode();
}

function plugin({ onLoad, onResolve }, included, isEager) {
  const isIncluded = (module, directory) =>
    included.test(module.startsWith(".") ? path.resolve(directory, module).replaceAll(path.sep, "/") : module);
  onResolve({ filter: /^(\.|@quorate\/)/ }, ({ kind, path: module, resolveDir }) => {
    if (kind !== "dynamic-import" || isIncluded(module, resolveDir)) return undefined;
    const file = path.resolve(resolveDir, module);
    const relative = path.relative(DIRECTORY, file).split(path.sep).join("/");
    return { path: module.startsWith(".") ? `./${relative}` : module, external: true };
  });
  // Leave out OpenTelemetry, a large package that prom-client uses only for exemplars.
  onLoad({ filter: /@opentelemetry/ }, () => ({ contents: "" }));
  onLoad({ filter: /[\\/]dist[\\/].*\.js$/ }, ({ path: file }) => {
    const text = readFileSync(file, "utf8");
    const bundled = text.replace('"./service-worker.js"', '"../../../cli/bin/service-worker.mjs"');
    const isStatic = (module) => isEager && isIncluded(module, path.dirname(file));
    const contents = withOwnUrl(withStaticImports(bundled, isStatic), file);
    return contents === text ? undefined : { contents, loader: "js" };
  });
}

/**
 * Replaces `import()` with static imports, to keep hot paths fast. For a dynamically imported module and all its
 * dependencies, esbuild turns classes and constants into variables that are assigned later. V8 cannot optimize those as
 * constants.
 */
function withStaticImports(text, isStatic) {
  const imports = [];
  const body = text.replaceAll(/\bimport\("((?:\.|@quorate\/)[^"]*)"\)/g, (call, module) => {
    if (!isStatic(module)) return call;
    const name = `imported${imports.length}`;
    imports.push(`import * as ${name} from "${module}";`);
    return `Promise.resolve(${name})`;
  });
  return imports.join("") + body;
}

/**
 * Makes a module keep its original URL inside the bundle, because modules locate workers, pages and manifests relative
 * to that URL.
 */
function withOwnUrl(text, file) {
  const relative = JSON.stringify(path.relative(DIRECTORY, file));
  const url = `require("node:url").pathToFileURL(require("node:path").join(__dirname, ${relative})).href`;
  return text.replaceAll("import.meta.url", url);
}

/**
 * Runs a node with the default services until it serves, and saves V8's code cache for both cached bundles. The
 * documents service must stay off, because it changes V8's flags, and V8 would then reject the cache in every process
 * without those flags.
 */
async function saveCode() {
  // A process saves its code cache when it exits cleanly, but on Windows we can only kill it. The bundles also work
  // without a cache.
  if (process.platform === "win32") return;
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-bundle-"));
  const flags = ["--nodes", "1", "--port-base", "0", "--json"];
  const cluster = spawn(process.execPath, ["apps/cli/bin/quorate.mjs", "up", ...flags, "--data-dir", directory], {
    env: { ...process.env, QUORATE_SAVE_CODE: "1" },
    stdio: ["ignore", "pipe", "ignore"],
  });
  createInterface({ input: cluster.stdout }).on("line", (line) => {
    if (JSON.parse(line).event === "ready") cluster.kill("SIGTERM");
  });
  await new Promise((resolve) => cluster.once("exit", resolve));
  await saveEtcdCode(directory);
  rmSync(directory, { recursive: true, force: true });
}

/**
 * Runs a cluster of two etcd members, so that V8's code cache also covers what a single node never runs: etcd's flags,
 * the connections between members, an election and a gRPC call. This shortens a cluster's cold start by about a tenth.
 * If the members fail to start, the cache stays as it is.
 */
async function saveEtcdCode(directory) {
  const [client, otherClient, ...peers] = await freeUrls(4);
  const [first, second] = [client, otherClient].map((url, index) => {
    const flags = Object.entries({
      "--name": `n${index}`,
      "--data-dir": path.join(directory, `etcd${index}`),
      "--listen-client-urls": url,
      "--advertise-client-urls": url,
      "--listen-peer-urls": peers[index],
      "--initial-advertise-peer-urls": peers[index],
      "--initial-cluster": `n0=${peers[0]},n1=${peers[1]}`,
    });
    return spawn(process.execPath, ["apps/cli/bin/quorate.mjs", "etcd", ...flags.flat()], {
      // Only the first member saves the cache. It is elected leader and hands over when it stops, so it has run the
      // code of both a leader and a follower.
      env: { ...process.env, QUORATE_SAVE_CODE: index === 0 ? "1" : "0" },
      stdio: ["ignore", "ignore", "pipe"],
      timeout: 20_000,
    });
  });
  const exits = [first, second].map((member) => once(member, "exit"));
  second.stderr.resume();
  createInterface({ input: first.stderr }).on("line", (line) => {
    if (line.includes("ready to serve client requests")) put(client, () => first.kill("SIGTERM"));
  });
  await Promise.race(exits);
  for (const member of [first, second]) member.kill("SIGKILL");
  await Promise.all(exits);
}

/** Puts the key "k" through etcd's gRPC API, and calls `onEnd` whatever the outcome. */
function put(url, onEnd) {
  const session = connect(url).on("error", () => {});
  const headers = { ":method": "POST", ":path": "/etcdserverpb.KV/Put" };
  const call = session.request({ ...headers, "content-type": "application/grpc", te: "trailers" });
  call
    .on("error", () => {})
    .on("close", () => {
      session.destroy();
      onEnd();
    });
  call.resume().end(Buffer.from("\0\0\0\0\x03\x0a\x01k"));
}

/** Returns URLs on the loopback interface whose ports were free a moment ago. */
async function freeUrls(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const urls = servers.map((server) => `http://127.0.0.1:${server.address().port}`);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return urls;
}
