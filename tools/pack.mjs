/**
 * `npm run pack`: makes one package, `quorate`, of all workspaces, for `npm install ./quorate-VERSION.tgz`. Needs a build.
 *
 *     node tools/pack.mjs [DIRECTORY FOR THE PACKAGE]
 *
 * The exports for clients and tests are single CommonJS files, which also Jest can load. The command, embedded nodes and
 * the threads are ES modules with common chunks. Types are copied as they are, with relative paths between them. Drivers of
 * databases and Ethereum's machine are not included: they are optional peers, at the versions of the workspaces.
 */
import { spawnSync } from "node:child_process";
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { build, transformSync } from "esbuild";
import { minifySync } from "oxc-minify";

import { licences } from "./licences.mjs";
import { site } from "./site.mjs";
import { TypeFiles } from "./type-files.mjs";
import { walk, workspaces } from "./workspaces.mjs";

const OUTPUT = path.resolve(process.argv[2] ?? ".");
process.chdir(fileURLToPath(new URL("..", import.meta.url)));

/** A folder of its own, since a test may run this at the same time. */
const STAGE = mkdtempSync(path.join(tmpdir(), "quorate-pack-"));
const OPTIONAL = /^(pg|mysql2|secp256k1|classic-level|@ethereumjs\/.*)$/;
/** Exports as CommonJS, by name. */
const PLAIN = {
  index: "package/dist/index.js",
  testing: "package/dist/testing/index.js",
  transactions: "package/dist/transactions.js",
  chubby: "package/dist/chubby.js",
};
/** Exports that also run in browsers. */
const PORTABLE = { documents: "package/dist/documents.js" };
const MODULES = {
  node: "package/dist/node/index.js",
  quorate: "apps/cli/bin/quorate.mjs",
  "node-worker": "package/bin/node-worker.mjs",
  "fleet-worker": "apps/cli/dist/lab/fleet-worker.js",
  "exam-worker": "apps/cli/dist/lab/exam-worker.js",
  ...serviceWorkers(),
};

const manifest = JSON.parse(readFileSync("package/package.json", "utf8"));
const drivers = Object.fromEntries(
  ["transactions", "ethereum"].flatMap((service) => {
    const own = JSON.parse(readFileSync(`services/${service}/package.json`, "utf8"));
    const all = Object.entries({ ...own.dependencies, ...own.optionalDependencies });
    const optional = all.filter(([name]) => OPTIONAL.test(name));
    return optional.map(([name, version]) => [name, `^${version.split(".")[0]}`]);
  }),
);

/** For documents: Node has a WebSocket of its own from version 22 on, and editors may bring Yjs. */
const editing = { ws: "^8", yjs: "^13" };
/** Earlier releases lack `getTransactionStatus` and `reset`. */
const databases = { pg: "^8.21", mysql2: "^3.22" };
const peers = { ...drivers, ...databases, ...editing };

/** The source files of all bundles. */
const inputs = await site();
mkdirSync(`${STAGE}/dist`);
await bundleCode();
writeFileSync(`${STAGE}/THIRD-PARTY-LICENSES`, licences(inputs));
cpSync("apps/web/dist/site", `${STAGE}/dist/site`, { recursive: true });
copyFileSync("LICENSE", `${STAGE}/LICENSE`);
copyFileSync("client/README.md", `${STAGE}/README.md`);
writeManifest();
mkdirSync(OUTPUT, { recursive: true });
const { status } = spawnSync("npm", ["pack", "--loglevel=error", "--pack-destination", OUTPUT], {
  cwd: STAGE,
  stdio: "inherit",
  shell: process.platform === "win32",
});
rmSync(STAGE, { recursive: true });
process.exit(status ?? 1);

/** Writes bundles with short names of variables. Functions and classes keep theirs, for stack traces. */
async function emit(options) {
  const { metafile, outputFiles } = await build({ ...options, metafile: true, write: false });
  inputs.push(...Object.keys(metafile.inputs));
  const mangle = { toplevel: false, keepNames: true };
  for (const { path: file, text } of outputFiles) {
    const { code, errors } = minifySync(file, text, { compress: false, mangle });
    if (errors.length > 0) throw new Error(`${file}: ${errors[0].message}`);
    // Node prints the whole line of an uncaught error.
    const wrapped = transformSync(code, { minifyWhitespace: true, lineLimit: 160 }).code;
    // That has removed the dead code in which Node finds the names that a CommonJS file exports.
    const names = /^0 && \(module\.exports = \{[^}]*\}\);\n/m.exec(text)?.[0] ?? "";
    writeFileSync(file, wrapped + names);
  }
}

/** The threads of services, by name. */
function serviceWorkers() {
  const services = workspaces().filter((directory) => directory.startsWith("services"));
  const sources = services.flatMap((directory) => walk(path.join(directory, "src")));
  const compiled = (file) => file.replace(/\bsrc\b(.*)ts$/, "dist$1js");
  const workers = sources.filter((file) => file.endsWith("-worker.ts"));
  return Object.fromEntries(workers.map((file) => [path.basename(file, ".ts"), compiled(file)]));
}

async function bundleCode() {
  const common = {
    // esbuild starts in the folder of the caller.
    absWorkingDir: process.cwd(),
    outdir: `${STAGE}/dist`,
    bundle: true,
    platform: "node",
    target: "node20.19",
    minifySyntax: true,
    // See THIRD-PARTY-LICENSES.
    legalComments: "none",
    logLevel: "warning",
    external: Object.keys(drivers).flatMap((name) => [name, `${name}/*`]),
    plugins: [
      {
        name: "quorate",
        setup: ({ onLoad, onResolve }) => {
          onResolve({ filter: /\/index\.js$/ }, shareClient);
          onLoad({ filter: /\.m?js$/ }, flatten);
        },
      },
    ],
  };
  const url = 'const moduleUrl=require("node:url").pathToFileURL(__filename).href;';
  await emit({
    ...common,
    entryPoints: PLAIN,
    format: "cjs",
    outExtension: { ".js": ".cjs" },
    // The names of classes appear in users' output.
    keepNames: true,
    define: { "import.meta.url": "moduleUrl" },
    banner: { js: url },
  });
  await emit({
    ...common,
    entryPoints: PORTABLE,
    platform: "neutral",
    format: "esm",
    outExtension: { ".js": ".mjs" },
    external: Object.keys(editing),
  });
  await emit({
    ...common,
    entryPoints: MODULES,
    format: "esm",
    splitting: true,
    chunkNames: "[name]-[hash]",
    outExtension: { ".js": ".mjs" },
    // Bundled CommonJS packages call it for Node's modules.
    banner: {
      js: 'import{createRequire as requireFor}from"node:module";const require=requireFor(import.meta.url);',
    },
  });
}

/** The client is a file of its own for all exports, so that its errors have one class. */
function shareClient({ path: file, resolveDir }) {
  const client = path.resolve(PLAIN.index);
  return path.resolve(resolveDir, file) === client && resolveDir !== process.cwd()
    ? { path: "./index.cjs", external: true }
    : undefined;
}

/** All files that modules locate by their own URL are in `dist`. */
function flatten({ path: file }) {
  const text = readFileSync(file, "utf8");
  if (!text.includes("import.meta.url") || file.includes("node_modules")) return undefined;
  if (file.endsWith(path.normalize("server/dist/version.js"))) {
    return { contents: `export const version = () => ${JSON.stringify(manifest.version)};` };
  }
  const url = /new URL\((["`])(?:\.{1,2}\/)*(?:bin\/)?([^"`]+?)(?:(?<=worker)\.js)?\1, import/g;
  const contents = text.replaceAll(url, (_, quote, name) => {
    const isWorker = name.endsWith("worker");
    if (isWorker && !(name in MODULES)) throw new Error(`${file} needs the module ${name}`);
    const target = isWorker ? `${name}.mjs` : name;
    return `new URL(${quote}./${target}${quote}, import`;
  });
  return { contents };
}

function writeManifest() {
  const types = new TypeFiles(`${STAGE}/types`, Object.keys(peers));
  const exported = {};
  /** For compilers that do not read `exports`, as with the default settings of TypeScript 5 for CommonJS. */
  const typesVersions = {};
  for (const [name, { types: from }] of Object.entries(manifest.exports)) {
    if (from === undefined) continue;
    const file = name === "." ? "index" : name.slice(2);
    const isPlain = file in PLAIN;
    const declarations = types.add(path.join("package", from), isPlain ? ".d.ts" : ".d.mts");
    if (name !== ".") typesVersions[file] = [declarations.replace(".d.mts", ".d.ts")];
    exported[name] = {
      types: declarations,
      default: `./dist/${file}${isPlain ? ".cjs" : ".mjs"}`,
    };
  }
  const { name, version, description, license, engines } = manifest;
  const written = {
    name,
    version,
    description,
    license,
    engines,
    bin: { quorate: "dist/quorate.mjs" },
    exports: { ...exported, "./package.json": "./package.json" },
    types: exported["."].types,
    typesVersions: { "*": typesVersions },
    peerDependencies: peers,
    peerDependenciesMeta: Object.fromEntries(
      Object.keys(peers).map((peer) => [peer, { optional: true }]),
    ),
  };
  writeFileSync(`${STAGE}/package.json`, `${JSON.stringify(written, undefined, 2)}\n`);
}
