/**
 * `npm run pack`: makes one package, `quorate`, of all workspaces, for `npm install ./quorate-VERSION.tgz`. Needs a
 * current build.
 *
 *     node tools/pack.mjs [--cached] [DIRECTORY FOR THE PACKAGE]
 *
 * `--cached` is for tests, and reuses the last tarball if no input has changed.
 *
 * The package has the build of `build.mjs` as it is, and what only users need: modules for browsers, type declarations,
 * licences and the guides. See the files in `pack/`, and decision 0050.
 */
import { spawnSync } from "node:child_process";
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { BUILD, builtFrom, isBuilt } from "./build.mjs";
import { lmdbBinaries } from "./build/lmdb.mjs";
import { dependencies, entries, manifest, peers } from "./build/manifest.mjs";
import { writeBrowserCode } from "./pack/browser-code.mjs";
import { billOfMaterials, bundledPackages } from "./pack/bundled.mjs";
import { cachedTarball } from "./pack/cache.mjs";
import { writeDocumentation } from "./pack/documentation.mjs";
import { licences } from "./pack/licences.mjs";
import { writeTypeFiles } from "./pack/type-files.mjs";

const { values, positionals } = parseArgs({ options: { cached: { type: "boolean" } }, allowPositionals: true });
const OUTPUT = path.resolve(positionals[0] ?? ".");
process.chdir(fileURLToPath(new URL("..", import.meta.url)));

// Building here would delete files under the tests that pack or run the build at the same time.
if (!isBuilt()) {
  console.error(
    "The build is missing or older than its sources. Use `npm run pack`, or run `node tools/setup.mjs` first.",
  );
  process.exit(1);
}

const PEERS = Object.keys(peers);

const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository } = process.env;
/**
 * The repository's address. Only a GitHub workflow knows it, so a package that is made elsewhere has no links to it.
 */
const REPOSITORY = server && repository ? `${server}/${repository}` : undefined;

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
  cpSync(BUILD, `${stage}/dist`, { recursive: true, filter: (file) => !path.basename(file).startsWith(".") });
  const inputs = [...builtFrom(), ...(await writeBrowserCode(`${stage}/dist/browser`))];
  writeTypeFiles(`${stage}/types`, entries, PEERS);
  const bundled = bundledPackages(inputs);
  writeFileSync(`${stage}/THIRD-PARTY-LICENSES`, licences(bundled));
  writeFileSync(`${stage}/sbom.cdx.json`, billOfMaterials(manifest, bundled));
  copyFileSync("LICENSE", `${stage}/LICENSE`);
  writeFileSync(`${stage}/types/package.json`, '{ "type": "commonjs" }\n');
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

function packedManifest() {
  const exported = entries.map(({ subpath, name, isPortable }) => {
    const server = { types: `./types/${name}.d.ts`, default: `./dist/${name}.js` };
    const browser = { types: `./types/${name}.d.mts`, default: `./dist/browser/${name}.js` };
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
      // With the `declaration` option, the compiler must be able to name each type that it infers, such as a CRDT
      // schema's.
      "./types/*.js": { types: "./types/*.d.ts" },
      "./package.json": "./package.json",
    },
    // For tools that do not read `exports`, such as TypeScript 5 with its default settings for CommonJS.
    main: "./dist/index.js",
    types: "./types/index.d.ts",
    typesVersions: { "*": Object.fromEntries(entries.map((each) => [each.name, [`./types/${each.name}.d.ts`]])) },
    // Yarn would otherwise keep the package in a zip file, where users cannot read its guides and deployment files.
    preferUnplugged: true,
    // These are ranges, so that a user can take a dependency's fix without waiting for a release of ours.
    dependencies: Object.fromEntries(dependencies.map(([each, tested]) => [each, `^${tested}`])),
    optionalDependencies: lmdbBinaries(),
    // Any version is accepted here, for the reason given in optional-packages.ts.
    peerDependencies: Object.fromEntries(PEERS.map((peer) => [peer, "*"])),
    peerDependenciesMeta: Object.fromEntries(PEERS.map((peer) => [peer, { optional: true }])),
    // The oldest versions that work. deploy/Dockerfile installs the peers by this list.
    peerVersions: peers,
  };
}
