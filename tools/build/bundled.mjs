/** Finds the third-party packages in a bundle, and lists them in a software bill of materials. */
import { readFileSync } from "node:fs";

/**
 * Returns the manifest of each package that has code in a bundle, with its `directory`.
 *
 * @param inputs - The source files of the bundle, relative to the root.
 */
export function bundledPackages(inputs) {
  const directories = inputs.flatMap((file) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []);
  return [...new Set(directories)]
    .toSorted((a, b) => a.localeCompare(b))
    .map((directory) => {
      const { name, version, license } = JSON.parse(readFileSync(`${directory}/package.json`, "utf8"));
      return { name, version, license, directory };
    });
}

/**
 * Returns a bill of materials in the CycloneDX format. `npm audit` and other scanners find packages by their manifests,
 * which bundling removes. The document has no time and no serial number, so that the same commit gives the same
 * tarball.
 */
export function billOfMaterials(manifest, packages) {
  const own = componentOf(manifest);
  // One version of a package can be installed in several folders.
  const components = new Map(packages.map(componentOf).map((each) => [each.purl, each]));
  const bill = {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: { component: own },
    components: [...components.values()],
    dependencies: [{ ref: own.purl, dependsOn: [...components.keys()] }],
  };
  return `${JSON.stringify(bill, undefined, 2)}\n`;
}

function componentOf({ name, version, license }) {
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  return { type: "library", "bom-ref": purl, name, version, purl, licenses: license && [{ expression: license }] };
}
