/** What the root's package.json, the package's only manifest, says about the build. */
import { readFileSync } from "node:fs";

export const manifest = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8"));

/** The entry points. Their `source` is relative to the root, and those that are portable also run in browsers. */
export const entries = Object.entries(manifest.exports).flatMap(([subpath, files]) => {
  if (files.default === undefined) return [];
  const name = subpath === "." ? "index" : subpath.slice(2);
  return { subpath, name, source: `package/src/${name}.ts`, isPortable: "import" in files };
});

/**
 * The third-party packages that are installed with the package. All others that it imports are bundled, or are peers.
 */
export const dependencies = Object.keys(manifest.dependencies);

/** The packages that users install themselves if they need them. */
export const peers = Object.keys(manifest.peerDependencies);
