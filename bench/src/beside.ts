/**
 * Parses `--beside DIR`, which compares this commit with another one. DIR is a second checkout of this repository,
 * installed and built, and the benchmark measures both checkouts in the same run.
 */

import { existsSync } from "node:fs";
import path from "node:path";

/** Path of the checkout that `--beside` names, or undefined without that flag. */
export const OTHER_CHECKOUT: string | undefined = otherCheckout();

function otherCheckout(): string | undefined {
  const at = process.argv.indexOf("--beside");
  if (at < 0) return undefined;
  const given = process.argv[at + 1] ?? "";
  // Resolve from where the user ran npm (INIT_CWD), because npm runs scripts in the package's folder.
  const directory = path.resolve(process.env["INIT_CWD"] ?? ".", given);
  if (existsSync(path.join(directory, "bench/dist/run.js"))) return directory;
  console.error(`--beside: ${directory} is no built checkout; run "node tools/setup.mjs" there`);
  process.exit(2);
}
