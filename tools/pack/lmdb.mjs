/**
 * Puts lmdb's JavaScript into the package, so that users install only its prebuilt binary.
 *
 * We cannot depend on the `lmdb` package itself. It and its dependency `msgpackr-extract` have install scripts, which
 * make `pnpm add` fail and other package managers warn. The packages with the binaries, such as `@lmdb/lmdb-linux-x64`,
 * have no scripts, and a package manager downloads only the one for its own system.
 */
import { readFileSync, writeFileSync } from "node:fs";

import { build } from "esbuild";

/** The packages with lmdb's binaries, with the exact version that matches the bundled JavaScript. */
export function lmdbBinaries() {
  return JSON.parse(readFileSync("node_modules/lmdb/package.json", "utf8")).optionalDependencies;
}

/** Writes lmdb into `directory`, and returns the source files that went into it. */
export async function writeLmdb(directory) {
  const { metafile } = await build({
    absWorkingDir: process.cwd(),
    entryPoints: ["node_modules/lmdb/node-index.js"],
    outfile: `${directory}/index.js`,
    bundle: true,
    platform: "node",
    target: "node20.19",
    minifySyntax: true,
    legalComments: "none",
    banner: { js: '"use strict";\nconst ownUrl = require("node:url").pathToFileURL(__filename).href;' },
    define: {
      "import.meta.url": "ownUrl",
      // We store only bytes, so MessagePack never needs its native accelerator.
      "process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED": '"true"',
    },
    external: ["msgpackr-extract", "bun:ffi"],
    logLevel: "error",
    metafile: true,
  });
  // lmdb's loader derives the name of the binary's package from the manifest beside it.
  writeFileSync(`${directory}/package.json`, '{ "name": "lmdb", "type": "commonjs" }\n');
  return Object.keys(metafile.inputs);
}
