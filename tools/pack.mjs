/**
 * `npm run pack`: makes one package, `quorate`, of all workspaces, for `npm install ./quorate-VERSION.tgz`. Needs a build.
 *
 *     node tools/pack.mjs [DIRECTORY FOR THE PACKAGE]
 *
 * The entry points are the `exports` of package/package.json. The package has each module once for servers and at most once
 * for browsers: see the files in `pack/`, and decision 0050.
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

import { writeBrowserCode } from "./pack/browser-code.mjs";
import { licences } from "./pack/licences.mjs";
import { writeServerCode } from "./pack/server-code.mjs";
import { writeTypeFiles } from "./pack/type-files.mjs";
import { workspaces } from "./workspaces.mjs";

const OUTPUT = path.resolve(process.argv[2] ?? ".");
process.chdir(fileURLToPath(new URL("..", import.meta.url)));

/** The staging directory. Each run has its own, because a test may run this script at the same time. */
const STAGE = mkdtempSync(path.join(tmpdir(), "quorate-pack-"));
/**
 * The packages that are not bundled. They become optional peer dependencies, at the versions that the workspaces use.
 */
const OPTIONAL = /^(pg|mysql2|secp256k1|classic-level|@ethereumjs\/.*)$/;
/** The entry points that also run in browsers. */
const PORTABLE =
  /^(blockchain|clocks|commit|conformance|consensus|crdt|documents|gossip|lab|process)$/;

const manifest = readManifest("package");
const entries = Object.entries(manifest.exports).flatMap(([subpath, files]) => {
  if (files.types === undefined) return [];
  const name = subpath === "." ? "index" : subpath.slice(2);
  const [source, types, code] = [files["@quorate/source"], files.types, files.default].map((file) =>
    path.join("package", file),
  );
  return { subpath, name, source, types, code, isPortable: PORTABLE.test(name) };
});
const peers = optionalPeers();

const inputs = [
  ...(await writeServerCode(`${STAGE}/dist`, entries, Object.keys(peers), manifest.version)),
  ...(await writeBrowserCode(`${STAGE}/dist/site`, entries)),
];
writeTypeFiles(`${STAGE}/types`, entries, Object.keys(peers));
writeFileSync(`${STAGE}/THIRD-PARTY-LICENSES`, licences(inputs));
copyFileSync("LICENSE", `${STAGE}/LICENSE`);
// Ship the kernel's contract, which anyone who writes a process, a transport or a storage needs.
copyFileSync("kernel/PROTOCOL.md", `${STAGE}/PROTOCOL.md`);
// Ship the files that the deployment guide installs. The container files are left out, because they build an image from
// a checkout.
for (const file of ["node.json", "quorate.service", "alerts.yaml", "kubernetes.yaml"]) {
  cpSync(`deploy/${file}`, `${STAGE}/deploy/${file}`);
}
copyFileSync("client/README.md", `${STAGE}/README.md`);
writeFileSync(`${STAGE}/package.json`, `${JSON.stringify(packedManifest(), undefined, 2)}\n`);
mkdirSync(OUTPUT, { recursive: true });
const { status } = spawnSync("npm", ["pack", "--loglevel=error", "--pack-destination", OUTPUT], {
  cwd: STAGE,
  stdio: "inherit",
  shell: process.platform === "win32",
});
rmSync(STAGE, { recursive: true });
process.exit(status ?? 1);

function readManifest(directory) {
  return JSON.parse(readFileSync(`${directory}/package.json`, "utf8"));
}

function optionalPeers() {
  const drivers = workspaces()
    .filter((directory) => /^(runtime|services)/.test(directory))
    .map(readManifest)
    .flatMap((own) => Object.entries({ ...own.dependencies, ...own.optionalDependencies }))
    .filter(([name]) => OPTIONAL.test(name))
    .map(([name, version]) => [name, `^${version.split(".")[0]}`]);
  // The drivers need these minimum versions, because earlier releases lack `getTransactionStatus` (pg) and
  // `serverStatus` (mysql2).
  return { ...Object.fromEntries(drivers), pg: "^8.21", mysql2: "^3.26" };
}

function packedManifest() {
  const exported = entries.map(({ subpath, name, isPortable }) => {
    const server = { types: `./types/${name}.d.ts`, default: `./dist/${name}.js` };
    const browser = { types: `./types/${name}.d.mts`, default: `./dist/site/quorate-${name}.js` };
    // Bun and Deno also match the `node` condition. Jest with jsdom matches neither `node` nor `import`, so it gets
    // `default`.
    return [subpath, isPortable ? { node: server, import: browser, default: server } : server];
  });
  const { name, version, description, license, engines } = manifest;
  return {
    name,
    version,
    description,
    license,
    engines,
    type: "commonjs",
    bin: { quorate: "dist/quorate.js" },
    exports: { ...Object.fromEntries(exported), "./package.json": "./package.json" },
    // For tools that do not read `exports`, such as TypeScript 5 with its default settings for CommonJS.
    main: "./dist/index.js",
    types: "./types/index.d.ts",
    typesVersions: {
      "*": Object.fromEntries(entries.map((each) => [each.name, [`./types/${each.name}.d.ts`]])),
    },
    // lmdb is native code, so it stays a dependency. `loadLmdb` requires it when a node needs it.
    optionalDependencies: readManifest("runtime/storage").optionalDependencies,
    peerDependencies: peers,
    peerDependenciesMeta: Object.fromEntries(
      Object.keys(peers).map((peer) => [peer, { optional: true }]),
    ),
  };
}
