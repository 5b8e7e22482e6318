/**
 * Builds the package's code for Node, Bun and Deno. The entry points, the command and the worker threads share common
 * chunks, so that each public class exists only once. The output is CommonJS, because `import`, `require` and Jest can
 * all load that. It is not minified, so that a user can read the line that a stack trace names.
 */
import { chmodSync, existsSync, writeFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import path from "node:path";

import { bundle } from "./bundler.mjs";
import * as hostGlobals from "./host-globals.mjs";
import { writeLmdb } from "./lmdb.mjs";
import { dependencies, entries, manifest, peers } from "./manifest.mjs";
import { prologueOf, writeNodeFiles } from "./node-files.mjs";
import { rewritten } from "./rewrite.mjs";

/** The programs of worker threads. The source locates them with `builtFile`, by the name of their file. */
const WORKERS = [
  "apps/cli/src/lab/exam-worker.ts",
  "apps/cli/src/lab/runs-worker.ts",
  "apps/server/src/threads/service-worker.ts",
  "libraries/testing/src/cluster/node-worker.ts",
  "services/etcd/src/gateway/auth/password-worker.ts",
  "services/ethereum/src/consensus/mining-worker.ts",
];
const COMMAND = "apps/cli/src/quorate.ts";
/**
 * Most applications load only the client, so all that it imports goes into one chunk, and all that its backend for etcd
 * adds into a second. By itself, the bundler would spread that over some forty files, one for each combination of entry
 * points that share a module.
 */
const CLIENT_CHUNKS = [
  { name: "client", test: /\bclient[\\/]src[\\/]connect\.ts$/, priority: 1 },
  { name: "etcd-client", test: /\bclient[\\/]src[\\/]etcd[\\/]etcd\.ts$/ },
];
const HOST_GLOBALS = "tools/build/host-globals.mjs";
const REQUIRE = /\brequire\("([^"]+)"\)/g;

/** Replaces `import.meta.url`. It has a fallback, because a user's bundle has no `__filename` if it is an ES module. */
const OWN_URL = `process.getBuiltinModule("node:url").pathToFileURL(typeof __filename === "string" ? __filename : "bundle.js").href`;

/** Turns the path of an EthereumJS package's CommonJS build into that of its ES modules, as arguments of `replace`. */
const TO_ES_MODULE = [/cjs(.index.js)$/, "esm$1"];

/** Writes the server code into `directory`, and returns the source files that went into it. */
export async function writeServerCode(directory) {
  const external = new Set([...dependencies, ...peers]);
  const inputs = await bundle({
    input: Object.fromEntries([
      ...entries.map(({ name, source }) => [name, source]),
      ...[COMMAND, ...WORKERS].map((file) => [path.basename(file, ".ts"), file]),
    ]),
    platform: "node",
    external: (specifier) => external.has(packageOf(specifier)),
    transform: { define: { IS_BUNDLED: "true", "import.meta.url": OWN_URL }, inject: realTimers() },
    plugins: [{ name: "portable-loading", renderChunk: withPortableLoading }],
    output: {
      dir: directory,
      format: "cjs",
      strict: true,
      chunkFileNames: "chunk-[name].js",
      codeSplitting: { groups: CLIENT_CHUNKS },
      minifyInternalExports: false,
      intro: ({ isEntry, name }) => (isEntry ? prologueOf(name) : ""),
    },
  });
  writeFileSync(`${directory}/package.json`, '{ "type": "commonjs" }\n');
  chmodSync(`${directory}/quorate.js`, 0o755);
  const workers = WORKERS.map((file) => path.basename(file, ".ts"));
  writeNodeFiles(directory, workers, Object.keys(manifest.optionalDependencies));
  return [...inputs, ...(await writeLmdb(`${directory}/lmdb`))];
}

/** Maps each global that a test runner may fake to its replacement in host-globals.mjs. */
function realTimers() {
  const globalOf = (name) => (name === "dateNow" ? "Date.now" : name);
  return Object.fromEntries(
    Object.keys(hostGlobals).map((name) => [globalOf(name), [path.resolve(HOST_GLOBALS), name]]),
  );
}

/** Rewrites how a chunk loads packages, so that it also works in Jest and after a user has bundled it. */
function withPortableLoading(code, { fileName, imports, dynamicImports }) {
  // Jest runs `import()` only with an experimental flag.
  const required = code.replaceAll(/\bimport(\("[^"]+"\))/g, "Promise.resolve().then(() => require$1)");
  // The bundler knows what the chunk loads, so a call that it writes in another form cannot go unnoticed.
  const found = new Set(Array.from(required.matchAll(REQUIRE), ([, specifier]) => specifier.replace(/^\.\//, "")));
  const missed = [...imports, ...dynamicImports].filter((specifier) => !found.has(specifier));
  if (missed.length > 0) throw new Error(`${fileName} loads ${missed.join(", ")} in a way that we cannot rewrite`);
  return required.replaceAll(REQUIRE, (call, specifier) => {
    // A user's bundle has no `require` for Node's own modules if it is an ES module.
    if (isBuiltin(specifier)) return `globalThis.process.getBuiltinModule("${specifier}")`;
    if (!peers.includes(packageOf(specifier))) return call;
    const preferred = specifier.startsWith("@ethereumjs/") ? returnOfEsModule(specifier) : "";
    // Bundlers tolerate a missing package only inside `try`.
    return `(() => { ${preferred} try { return ${call}; } catch (error) { throw error; } })()`;
  });
}

/**
 * Generates a statement that returns an EthereumJS package's build as ES modules. A plain `require` gets the CommonJS
 * build, which reads each imported constant through getters, and so executes contracts more slowly. The
 * statement does nothing if the ES modules are missing, as they are after a tool such as Next.js has copied only the
 * files that it traced.
 */
function returnOfEsModule(specifier) {
  const file = rewritten(createRequire(import.meta.url).resolve(specifier), ...TO_ES_MODULE);
  if (!existsSync(file)) throw new Error(`${specifier} no longer has its ES modules in ${file}`);
  return `try {
    const load = globalThis.process.getBuiltinModule("node:module").createRequire(__filename);
    return load(load.resolve("${specifier}").replace(${TO_ES_MODULE[0]}, "${TO_ES_MODULE[1]}"));
  } catch {}`;
}

function packageOf(specifier) {
  return /^(@[^/]+\/)?[^/]*/.exec(specifier)[0];
}
