/**
 * The npm packages that only some features need, and that users install themselves.
 *
 * The packed package declares them as optional peer dependencies of any version, so that Yarn and pnpm let it reach
 * them. With a narrower range, npm would upgrade an application's own `pg`, or refuse to install Quorate beside it,
 * even if the application only wants locks. So each feature checks the versions that it needs when it is used.
 */

import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";

/** The oldest version of each package that works. Later ones work until the next major version. */
export const OPTIONAL_PACKAGES = {
  // Earlier releases lack `getTransactionStatus`.
  pg: "8.21",
  // Earlier releases lack `serverStatus`.
  mysql2: "3.26",
  "@ethereumjs/block": "10.2",
  "@ethereumjs/common": "10.2",
  // 10.1.3 charges less gas for a creation whose code begins with 0xEF00, so it would compute other blocks.
  "@ethereumjs/evm": "10.2",
  "@ethereumjs/mpt": "10.2",
  "@ethereumjs/rlp": "10.2",
  "@ethereumjs/statemanager": "10.2",
  // Earlier releases accept a list in place of a string in an access list.
  "@ethereumjs/tx": "10.2",
  "@ethereumjs/util": "10.2",
  // Together with `@ethereumjs/evm` 10.2, releases up to 10.1.1 throw when a contract executes SELFDESTRUCT.
  "@ethereumjs/vm": "10.1.3",
  "classic-level": "3",
  secp256k1: "5",
  "socket.io": "4.8",
} as const;

export type OptionalPackage = keyof typeof OPTIONAL_PACKAGES;

/**
 * Says which of these packages are missing or have a version that does not work, and which command installs them. It is
 * undefined if all is well, or if a bundler has hidden the packages from us.
 *
 * Call it before the import, because Node caches a failed import, and would not find the package after its
 * installation.
 * @param from - The URL of the module that imports the packages.
 */
export function packageFault(names: readonly OptionalPackage[], from: string = import.meta.url): string | undefined {
  const [missing, unfit, reasons]: [OptionalPackage[], OptionalPackage[], string[]] = [[], [], []];
  for (const name of names) {
    const found = versionOf(name, from);
    if (found === undefined && from.includes("/node_modules/quorate/")) missing.push(name);
    if (found === undefined || fits(found, OPTIONAL_PACKAGES[name])) continue;
    unfit.push(name);
    reasons.push(`${name} ${found} is installed, but Quorate needs ^${OPTIONAL_PACKAGES[name]}`);
  }
  if (missing.length > 0) reasons.push(`${missing.join(", ")} ${missing.length > 1 ? "are" : "is"} not installed`);
  return reasons.length === 0 ? undefined : `${reasons.join("; ")}: ${installCommand([...unfit, ...missing])}`;
}

/** Returns the command that installs the latest versions of these packages that work. */
export function installCommand(names: readonly OptionalPackage[]): string {
  // With a bare major version, npm would keep a locked release that is too old.
  const rangeOf = (least: string): string => (least.includes(".") ? `^${least}` : least);
  return `npm install ${names.map((name) => `${name}@${rangeOf(OPTIONAL_PACKAGES[name])}`).join(" ")}`;
}

function fits(version: string, least: string): boolean {
  const [major, minor = 0, patch = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
  const [minMajor, minMinor = 0, minPatch = 0] = least.split(".").map(Number);
  return major === minMajor && (minor === minMinor ? patch >= minPatch : minor > minMinor);
}

/** Reads a package's version from its manifest, which `require` cannot load if the package does not export it. */
export function versionOf(name: OptionalPackage, from: string = import.meta.url): string | undefined {
  try {
    const require = createRequire(from);
    const folders =
      "pnp" in process.versions
        ? // Yarn's Plug'n'Play has no folders to search, but its paths also end in `node_modules/NAME`.
          [require.resolve(name).replace(/(.*node_modules).*/, "$1")]
        : require.resolve.paths(name)!;
    const file = folders.map((folder) => path.join(folder, name, "package.json")).find((each) => fs.existsSync(each));
    // The cast is safe because every published package has a version.
    return file && (JSON.parse(fs.readFileSync(file, "utf8")) as { readonly version: string }).version;
  } catch {
    return undefined;
  }
}
