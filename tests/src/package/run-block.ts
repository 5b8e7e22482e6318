/** Runs a block of a guide that is not a whole program, with the real packages that the block imports. */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";

import { peerFile } from "@quorate/testkit/peers/installed";
import { transform } from "esbuild";

import { ROOT } from "./installed-package.ts";

/**
 * The folders with the packages that the guides import. The ORMs come before the workspaces, because they accept only
 * pools whose types are from their own copy of a driver.
 */
const PLACES = [
  // OpenTelemetry's SDK ignores an API package that is newer than its own, which the later folders may have.
  peerFile("opentelemetry", "node_modules"),
  peerFile("orms", "node_modules"),
  path.join(ROOT, "node_modules"),
  ...["guide-types", "nestjs", "frameworks", "hocuspocus", "job-queues", "libraries", "subsquid", "tools"].map((peer) =>
    peerFile(peer, "node_modules"),
  ),
];

/**
 * Runs TypeScript as a module in this process, and resolves to the constants that it declares at its top level.
 *
 * @param given - The values of the names that the code uses without declaring them. A function of the reader's may be a
 *   stand-in. A database, a driver or a client must be real, because a stub would hide whether the block works.
 */
export async function runBlock<Constants = unknown>(code: string, given: object = {}): Promise<Constants> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-block-"));
  const constants = code.match(/(?<=^const )\w+/gm) ?? [];
  const header = `const { ${Object.keys(given).join()} } = globalThis[${JSON.stringify(directory)}];`;
  // A module takes no arguments, so its values wait in a global variable with a unique name.
  Reflect.set(globalThis, directory, given);
  try {
    linkImports(directory, code);
    const file = path.join(directory, "block.mjs");
    const module = await transform(`${header}\n${code}\nexport { ${constants.join()} };`, { loader: "ts" });
    fs.writeFileSync(file, module.code);
    return await import(pathToFileURL(file).href);
  } finally {
    Reflect.deleteProperty(globalThis, directory);
    fs.rmSync(directory, { recursive: true });
  }
}

/**
 * Links the packages that the code imports, and their types, into a project. A package that the project has already
 * stays.
 */
export function linkImports(directory: string, code: string): void {
  const imported = code.match(/(?<=from "|import\(")(@[\w-]+\/)?\w[\w.-]*(?=["/])/g) ?? [];
  for (const name of new Set(["@types/node", ...imported.flatMap((each) => [each, `@types/${each}`])])) {
    const source = PLACES.map((place) => path.join(place, name)).find((each) => fs.existsSync(each));
    const target = path.join(directory, "node_modules", name);
    if (source === undefined || fs.existsSync(target)) continue;
    fs.mkdirSync(path.dirname(target), { recursive: true });
    fs.symlinkSync(source, target);
  }
}
