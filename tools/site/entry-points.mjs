import { readFileSync } from "node:fs";
import path from "node:path";

/** The entry points of the package, such as `quorate/crdt`, with their files and their pages in the site. */
export function entryPoints() {
  const manifest = JSON.parse(readFileSync("package/package.json", "utf8"));
  return Object.entries(manifest.exports)
    .filter(([subpath]) => subpath !== "./package.json")
    .map(([subpath, files]) => {
      const name = path.posix.join(manifest.name, subpath);
      return {
        name,
        source: path.posix.join("package", files["@quorate/source"]),
        types: path.resolve("package", files.types),
        page: `api/${name.replace("/", ".")}.md`,
      };
    });
}
