/**
 * A Rolldown plugin that lets the lab's web page run the production code of the ZooKeeper service. That code and its
 * runtime import Node's modules, and packages that need Node.
 *
 * A simulated server calls only the functions in {@link SUPPLIED}. All others are replaced by functions that throw, and
 * the bundler drops the files that need them.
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
const SUPPLIER = "apps/web/src/protocols/zookeeper/node-api.ts";
/** The prefix of the modules that this plugin makes up. */
const STUB = "\0stub:";

export const withoutNode = {
  name: "without-node",
  resolveId: {
    filter: { id: { exclude: /^(\.|@quorate\/)/ } },
    handler(name, importer) {
      if (
        path.isAbsolute(name) ||
        PORTABLE.has(name) ||
        !IMPORTERS.some((each) => importer?.startsWith(path.resolve(each, "src")))
      )
        return null;
      return { ...(isBuiltin(name) ? { id: STUB + name } : { id: name, external: true }), moduleSideEffects: false };
    },
  },
  load: {
    filter: { id: new RegExp(`^${STUB}`) },
    async handler(id) {
      const name = id.slice(STUB.length);
      const lines = Object.keys(await import(name)).map((key, i) => {
        if (SUPPLIED.has(key)) return `export { ${key} } from ${JSON.stringify(path.resolve(SUPPLIER))};`;
        const message = `a browser has no ${key} of ${name}`;
        return `function f${i}() { throw new Error("${message}"); } export { f${i} as ${key} };`;
      });
      return lines.join("\n");
    },
  },
};
