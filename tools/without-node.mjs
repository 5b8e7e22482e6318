/**
 * An esbuild plugin that lets the lab's web page run the production code of the ZooKeeper service. That code and its
 * runtime import Node's modules, and packages that need Node.
 *
 * A simulated server calls only the functions in {@link SUPPLIED}. All others are replaced by functions that throw, and
 * esbuild drops the files that need them.
 */
import { isBuiltin } from "node:module";
import path from "node:path";

/** The packages that may import Node's modules. Such an import anywhere else fails the page's build. */
const IMPORTERS = [
  "services/zookeeper",
  "runtime/host",
  "runtime/http",
  "runtime/net",
  "runtime/service",
  "runtime/storage",
];
/** The third-party packages that need nothing from Node, and are bundled as they are. */
const PORTABLE = new Set(["ipaddr.js"]);
const SUPPLIED = new Set(["Buffer", "crc32", "getHeapStatistics"]);
const SUPPLIER = "./apps/web/src/protocols/zookeeper/node-api.ts";

export const withoutNode = {
  name: "without-node",
  setup({ onResolve, onLoad }) {
    const folders = IMPORTERS.map((folder) => path.resolve(folder, "src"));
    onResolve({ filter: /^[^.]/ }, ({ path: name, importer }) => {
      if (name.startsWith("@quorate/") || PORTABLE.has(name)) return undefined;
      if (!folders.some((each) => importer.startsWith(each))) return undefined;
      const place = isBuiltin(name) ? { namespace: "node" } : { external: true };
      return { path: name, sideEffects: false, ...place };
    });
    onLoad({ filter: /./, namespace: "node" }, async ({ path: name }) => {
      const lines = Object.keys(await import(name)).map((key, i) => {
        if (SUPPLIED.has(key)) return `export { ${key} } from "${SUPPLIER}";`;
        const message = `a browser has no ${key} of ${name}`;
        return `function f${i}() { throw new Error("${message}"); } export { f${i} as ${key} };`;
      });
      return { contents: lines.join("\n"), resolveDir: process.cwd() };
    });
  },
};
