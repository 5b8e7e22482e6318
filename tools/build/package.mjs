/** Writes every file of the package that is not in Git. */
import { writeFileSync } from "node:fs";

import { writeBrowserCode } from "./browser-code.mjs";
import { billOfMaterials, bundledPackages } from "./bundled.mjs";
import { licences } from "./licences.mjs";
import { manifest } from "./manifest.mjs";
import { writeServerCode } from "./server-code.mjs";
import { writeSite } from "./site.mjs";
import { writeTypeFiles } from "./type-files.mjs";

/**
 * Writes the code and the types into `directory`, and the two lists of bundled packages into the root, where scanners
 * look for them. Returns the source files that went into the package.
 */
export async function writePackage(directory) {
  const bundles = [
    writeServerCode(directory),
    writeBrowserCode(`${directory}/browser`),
    writeSite(`${directory}/site`),
  ];
  const inputs = (await Promise.all(bundles)).flat();
  const bundled = bundledPackages(inputs);
  writeFileSync("THIRD-PARTY-LICENSES", licences(bundled));
  writeFileSync("sbom.cdx.json", billOfMaterials(manifest, bundled));
  return [...inputs, ...writeTypeFiles(`${directory}/types`)];
}
