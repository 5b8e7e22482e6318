/**
 * `npm run pack`: makes one package, `quorate`, of all workspaces, for `npm install ./quorate-VERSION.tgz`. Needs a build.
 *
 *     node tools/pack.mjs [--cached] [DIRECTORY FOR THE PACKAGE]
 *
 * `--cached` is for tests, and reuses the last tarball if no input has changed.
 *
 * The entry points are the `exports` of package/package.json. The package has each module once for servers and at most once
 * for browsers: see the files in `pack/`, and decision 0050.
 */
import { spawnSync } from "node:child_process";
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { OPTIONAL_PACKAGES } from "../runtime/service/dist/optional-packages.js";
import { writeBrowserCode } from "./pack/browser-code.mjs";
import { billOfMaterials, bundledPackages } from "./pack/bundled.mjs";
import { cachedTarball } from "./pack/cache.mjs";
import { writeDocumentation } from "./pack/documentation.mjs";
import { licences } from "./pack/licences.mjs";
import { lmdbBinaries } from "./pack/lmdb.mjs";
import { writeServerCode } from "./pack/server-code.mjs";
import { writeTypeFiles } from "./pack/type-files.mjs";

const { values, positionals } = parseArgs({ options: { cached: { type: "boolean" } }, allowPositionals: true });
const OUTPUT = path.resolve(positionals[0] ?? ".");
process.chdir(fileURLToPath(new URL("..", import.meta.url)));

/** The packages that are not bundled. They become optional peer dependencies. */
const PEERS = Object.keys(OPTIONAL_PACKAGES);
/** The entry points that also run in browsers. */
const PORTABLE = /^(blockchain|clocks|commit|consensus|crdt|documents|gossip|lab|process)$/;

const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository } = process.env;
/**
 * The repository's address. Only a GitHub workflow knows it, so a package that is made elsewhere has no links to it.
 */
const REPOSITORY = server && repository ? `${server}/${repository}` : undefined;

const manifest = readManifest("package");
const entries = Object.entries(manifest.exports).flatMap(([subpath, files]) => {
  if (files.types === undefined) return [];
  const name = subpath === "." ? "index" : subpath.slice(2);
  const [source, types, code] = [files["@quorate/source"], files.types, files.default].map((file) =>
    path.join("package", file),
  );
  return { subpath, name, source, types, code, isPortable: PORTABLE.test(name) };
});
const TARBALL = `${manifest.name}-${manifest.version}.tgz`;

mkdirSync(OUTPUT, { recursive: true });
if (values.cached) copyFileSync(await cachedTarball(pack, [REPOSITORY]), path.join(OUTPUT, TARBALL));
else await pack(OUTPUT);
console.log(TARBALL);

/** Assembles the package in a temporary directory, and writes its tarball into the directory `output`. */
async function pack(output) {
  const stage = mkdtempSync(path.join(tmpdir(), "quorate-pack-"));
  try {
    await assemble(stage);
    const { status } = spawnSync("npm", ["pack", "--loglevel=error", "--pack-destination", path.resolve(output)], {
      cwd: stage,
      stdio: ["inherit", "ignore", "inherit"],
      shell: process.platform === "win32",
    });
    if (status !== 0) throw new Error("npm pack has failed");
  } finally {
    rmSync(stage, { recursive: true });
  }
}

async function assemble(stage) {
  const inputs = [
    ...(await writeServerCode(`${stage}/dist`, entries, PEERS, manifest.version)),
    ...(await writeBrowserCode(`${stage}/dist/site`, entries)),
  ];
  writeTypeFiles(`${stage}/types`, entries, PEERS);
  const bundled = bundledPackages(inputs);
  writeFileSync(`${stage}/THIRD-PARTY-LICENSES`, licences(bundled));
  writeFileSync(`${stage}/sbom.cdx.json`, billOfMaterials(manifest, bundled));
  copyFileSync("LICENSE", `${stage}/LICENSE`);
  for (const folder of ["dist", "types"]) {
    writeFileSync(`${stage}/${folder}/package.json`, '{ "type": "commonjs" }\n');
  }
  // A tarball of npm cannot hold symbolic links, so they are replaced by their targets.
  cpSync("deploy", `${stage}/deploy`, { recursive: true, dereference: true });
  writeDocumentation(stage, REPOSITORY && `${REPOSITORY}/blob/v${manifest.version}`);
  writeFileSync(`${stage}/package.json`, `${JSON.stringify(packedManifest(), undefined, 2)}\n`);
}

function repositoryFields() {
  if (REPOSITORY === undefined) return {};
  return {
    repository: { type: "git", url: `git+${REPOSITORY}.git` },
    homepage: `${REPOSITORY}#readme`,
    bugs: { url: `${REPOSITORY}/issues` },
  };
}

function readManifest(directory) {
  return JSON.parse(readFileSync(`${directory}/package.json`, "utf8"));
}

function packedManifest() {
  const exported = entries.map(({ subpath, name, isPortable }) => {
    const server = { types: `./types/${name}.d.ts`, default: `./dist/${name}.js` };
    const browser = { types: `./types/${name}.d.mts`, default: `./dist/site/quorate-${name}.js` };
    // Bun and Deno also match the `node` condition. Jest with jsdom matches neither `node` nor `import`, so it gets
    // `default`.
    return [subpath, isPortable ? { node: server, import: browser, default: server } : server];
  });
  const { name, version, description, keywords, license, engines } = manifest;
  return {
    name,
    version,
    description,
    keywords,
    license,
    engines,
    ...repositoryFields(),
    // Yarn supports `import` only if some package in the project has the type "module". This does not affect our own
    // files, because `dist` and `types` each have a package.json that declares CommonJS.
    type: "module",
    bin: { quorate: "dist/quorate.js" },
    exports: {
      ...Object.fromEntries(exported),
      // With the `declaration` option, the compiler must be able to name each type that it infers, such as a CRDT schema's.
      "./types/*.js": { types: "./types/*.d.ts" },
      "./package.json": "./package.json",
    },
    // For tools that do not read `exports`, such as TypeScript 5 with its default settings for CommonJS.
    main: "./dist/index.js",
    types: "./types/index.d.ts",
    typesVersions: { "*": Object.fromEntries(entries.map((each) => [each.name, [`./types/${each.name}.d.ts`]])) },
    // Yarn would otherwise keep the package in a zip file, where users cannot read its guides and deployment files.
    preferUnplugged: true,
    optionalDependencies: lmdbBinaries(),
    // Any version is accepted here, for the reason given in optional-packages.ts.
    peerDependencies: Object.fromEntries(PEERS.map((peer) => [peer, "*"])),
    peerDependenciesMeta: Object.fromEntries(PEERS.map((peer) => [peer, { optional: true }])),
    // The oldest versions that work. deploy/Dockerfile installs the peers by this list.
    peerVersions: OPTIONAL_PACKAGES,
  };
}
