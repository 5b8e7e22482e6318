import path from "node:path";

import { entries, manifest } from "../build/manifest.mjs";

/** The entry points of the package, such as `quorate/crdt`, with their files and their pages in the site. */
export function entryPoints() {
  return entries.map(({ subpath, name: file, source }) => {
    const name = path.posix.join(manifest.name, subpath);
    return { name, source, types: path.resolve(`package/dist/${file}.d.ts`), page: `api/${name.replace("/", ".")}.md` };
  });
}
