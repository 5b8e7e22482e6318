/**
 * A running node needs files that it does not load with `require`: its worker threads, its status page, lmdb's
 * binary and the library for regular expressions. Bundlers leave such files behind, and so do the tools that copy only
 * the files in use, such as the `standalone` output of Next.js. This module generates `node-files.js`, which reports a
 * clear error inside a bundle, and names those files so that the copying tools find them.
 */
import { writeFileSync } from "node:fs";

/** The entry points that start nodes. */
const STARTS_NODES = new Set(["node", "testing"]);

const ADVICE = [
  "cannot run from a bundle, because a node loads worker threads and native code from the package's folder.",
  'Keep "quorate" external and install it beside the bundle:',
  'use --external:quorate in esbuild, serverExternalPackages: ["quorate"] in Next.js, or externals in webpack.',
].join(" ");

/**
 * Returns the code with which a file of the package begins. An entry point that starts nodes fails at once in a bundle.
 * Otherwise the node would start, and fail only when it first needs a thread or stores a large value.
 */
export function prologueOf(name) {
  return STARTS_NODES.has(name) ? `require("./node-files.js").check("quorate/${name}");` : "";
}

/**
 * @param threads - The names of the worker threads' entry points.
 * @param binaries - The names of the packages with lmdb's binaries.
 */
export function writeNodeFiles(directory, threads, binaries) {
  const code = `"use strict";

exports.check = (entryPoint) => {
  const { existsSync } = globalThis.process.getBuiltinModule("node:fs");
  if (typeof __dirname === "string" && existsSync(__dirname + "/service-worker.js")) return;
  throw new Error(entryPoint + " " + ${JSON.stringify(ADVICE)});
};

// Nothing calls this function. It names a node's files in a form that tracing tools understand.
exports.trace = () => {
  const path = require("node:path");
  ${threads.map((name) => `require("./${name}.js");`).join("\n  ")}
  require("re2js");
  ${binaries.map((name) => `try { require("${name}"); } catch {}`).join("\n  ")}
  return [path.join(__dirname, "site"), path.join(__dirname, "lmdb"), path.join(__dirname, "../../@lmdb")];
};
`;
  writeFileSync(`${directory}/node-files.js`, code);
}
