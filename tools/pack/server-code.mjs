/**
 * Builds the package's code for Node, Bun and Deno. The entry points, the command and the worker threads share common
 * chunks, so that each class exists only once. The output is CommonJS, because `import`, `require` and Jest can all
 * load that.
 */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

import { build } from "esbuild";
import { minifySync } from "oxc-minify";

import { walk, workspaces } from "../workspaces.mjs";
import { toCommonJs } from "./commonjs.mjs";
import { inShortLines } from "./syntax.mjs";

/**
 * Code that restores the original `name` of each exported class and function. esbuild renames one if its name occurs
 * twice in the bundle, and users would see the changed name in their output.
 */
const RESTORE_NAMES =
  'for(const[value,each]of Object.entries(module.exports))if(typeof each==="function")Object.defineProperty(each,"name",{value});';

/**
 * Writes the server code into `directory`, and returns the source files that went into it.
 *
 * @param external - Names of the packages that are not bundled.
 */
export async function writeServerCode(directory, entries, external, version) {
  const libraries = Object.fromEntries(entries.map(({ name, code }) => [name, code]));
  const programs = {
    ...threads(),
    quorate: "apps/cli/bin/quorate.mjs",
    "node-worker": "package/bin/node-worker.mjs",
  };
  const { metafile, outputFiles } = await build({
    // Set this explicitly, because esbuild would otherwise use the directory from which the script was started.
    absWorkingDir: process.cwd(),
    entryPoints: { ...libraries, ...programs },
    outdir: directory,
    bundle: true,
    splitting: true,
    chunkNames: "[hash]",
    format: "esm",
    platform: "node",
    target: "node20.19",
    minifySyntax: true,
    // Licence comments are dropped, because THIRD-PARTY-LICENSES has the licences.
    legalComments: "none",
    external: external.flatMap((name) => [name, `${name}/*`]),
    plugins: [{ name: "quorate", setup: (hooks) => flatten(hooks, programs, version) }],
    logLevel: "warning",
    metafile: true,
    write: false,
  });
  mkdirSync(directory, { recursive: true });
  copyFileSync("tools/pack/host-globals.cjs", `${directory}/host-globals.cjs`);
  const shared = new Map(
    Object.entries(metafile.outputs)
      .filter(([, { entryPoint }]) => entryPoint === undefined)
      .map(([file, { exports }]) => [path.basename(file), exports]),
  );
  for (const { path: file, text } of outputFiles) {
    const name = path.basename(file, ".js");
    const code = toCommonJs(file, text, name in programs, shared);
    writeFileSync(file, minified(file, name in libraries ? code + RESTORE_NAMES : code));
  }
  return Object.keys(metafile.inputs);
}

/** Returns the entry points of the worker threads (the files `*-worker.ts`), by name. */
function threads() {
  const product = workspaces().filter((directory) => /^(apps|runtime|services)/.test(directory));
  const sources = product.flatMap((directory) => walk(path.join(directory, "src")));
  const compiled = (file) => file.replace(/\bsrc\b(.*)ts$/, "dist$1js");
  const workers = sources.filter((file) => file.endsWith("-worker.ts"));
  return Object.fromEntries(workers.map((file) => [path.basename(file, ".ts"), compiled(file)]));
}

/**
 * An esbuild plugin that adapts the modules to the package's flat layout. Files that a module locates relative to its
 * own URL, such as workers, all end up in one folder.
 */
function flatten({ onLoad }, programs, version) {
  onLoad({ filter: /\.m?js$/ }, ({ path: file }) => {
    // Leave out OpenTelemetry, which prom-client uses only for exemplars. We do not enable those.
    if (file.includes(path.normalize("@opentelemetry/api")))
      return { contents: "module.exports={};" };
    if (file.includes("node_modules")) return undefined;
    if (file.endsWith(path.normalize("server/dist/version.js"))) {
      return { contents: `export const version = () => ${JSON.stringify(version)};` };
    }
    // Disable the loader for the startup bundles (tools/bundle.mjs), which exist only in a clone.
    if (file.endsWith(path.normalize("cli/bin/bundle.mjs"))) {
      return { contents: "export const loadBundle = () => undefined;" };
    }
    const url = /new URL\("(?:\.{1,2}\/)*(?:[^"]*\/)?([^"/]+)\.m?js", import/g;
    const contents = readFileSync(file, "utf8").replaceAll(url, (_, name) => {
      if (!(name in programs)) throw new Error(`${file} needs the program ${name}`);
      return `new URL("./${name}.js", import`;
    });
    return { contents };
  });
}

/** Variables and functions get short names. Classes and methods keep theirs, for stack traces. */
function minified(file, text) {
  const keepNames = { function: false, class: true };
  const { code, errors } = minifySync(file, text, {
    compress: { target: "node20", keepNames },
    mangle: { toplevel: true, keepNames },
  });
  if (errors.length > 0) throw new Error(`${file}: ${errors[0].message}`);
  // Break the code into short lines, because Node prints the whole source line of an uncaught error.
  return inShortLines(file, code);
}
