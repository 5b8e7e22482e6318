/**
 * Puts lmdb's JavaScript into the package, so that users install only its prebuilt binary.
 *
 * We cannot depend on the `lmdb` package itself. It and its dependency `msgpackr-extract` have install scripts, which
 * make `pnpm add` fail and other package managers warn. The packages with the binaries, such as `@lmdb/lmdb-linux-x64`,
 * have no scripts, and a package manager downloads only the one for its own system.
 */
import { writeFileSync } from "node:fs";

import { bundle } from "./bundler.mjs";

/** Writes lmdb into `directory`, and returns the source files that went into it. */
export async function writeLmdb(directory) {
  const inputs = await bundle({
    input: "node_modules/lmdb/node-index.js",
    platform: "node",
    // We store only bytes, so MessagePack never needs its native accelerator.
    transform: { define: { "process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED": '"true"' } },
    external: ["msgpackr-extract", "bun:ffi"],
    // lmdb generates some of its codecs with `eval`, which works because nothing is minified.
    checks: { eval: false },
    output: { file: `${directory}/index.js`, format: "cjs", strict: true, exports: "named" },
  });
  // lmdb's loader derives the name of the binary's package from the manifest beside it.
  writeFileSync(`${directory}/package.json`, '{ "name": "lmdb", "type": "commonjs" }\n');
  return inputs;
}
