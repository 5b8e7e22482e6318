/** What package/package.json says about the published package. */
import { readFileSync } from "node:fs";
import path from "node:path";

import { transformSync } from "rolldown/utils";

export const manifest = JSON.parse(readFileSync(new URL("../../package/package.json", import.meta.url), "utf8"));

/** The entry points that also run in browsers. */
const PORTABLE = /^(blockchain|clocks|commit|consensus|crdt|documents|gossip|lab|process)$/;

/** The entry points. Their `source` and `types` are relative to the root. */
export const entries = Object.entries(manifest.exports).flatMap(([subpath, files]) => {
  if (files.types === undefined) return [];
  const name = subpath === "." ? "index" : subpath.slice(2);
  const [source, types] = [files["@quorate/source"], files.types].map((file) => path.join("package", file));
  return { subpath, name, source, types, isPortable: PORTABLE.test(name) };
});

/**
 * The third-party packages that are installed with the package. All others that it imports are bundled, or are peers.
 */
export const dependencies = Object.entries(manifest.dependencies).filter(([name]) => !name.startsWith("@quorate/"));

// The compiler has not run yet, so strip the types of the one source file that the build needs.
const OPTIONAL = "../../runtime/service/src/optional-packages.ts";
const { code } = transformSync(OPTIONAL, readFileSync(new URL(OPTIONAL, import.meta.url), "utf8"), { tsconfig: false });

/** The packages that users install themselves if they need them, each with its oldest version that works. */
export const { OPTIONAL_PACKAGES: peers } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
