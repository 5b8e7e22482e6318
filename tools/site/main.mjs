/** `npm run docs`: builds the site, and serves it or copies it into a folder. */
import { cpSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";

import { buildSite, SERVED, serveSite } from "./build.mjs";

const USAGE = "usage: npm run docs [-- [--base /PATH/] [--out FOLDER]]";
const PORT = 4173;

try {
  const { base, out } = readArguments();
  await buildSite(base);
  if (out === undefined) {
    const { origin } = await serveSite(PORT);
    console.log(`The site is at ${origin}${base} until Ctrl-C.`);
  } else {
    cpSync(path.join(SERVED, base), out, { recursive: true });
    console.log(`The site is in ${path.resolve(out)}, for the path ${base} of a web server.`);
  }
} catch (error) {
  console.error(error.code?.startsWith("ERR_PARSE_ARGS") ? `${error.message}\n${USAGE}` : error);
  process.exit(1);
}

function readArguments() {
  const options = { base: { type: "string", default: "/" }, out: { type: "string" } };
  const { base, out } = parseArgs({ options }).values;
  return { base: path.posix.join("/", base, "/"), out };
}
