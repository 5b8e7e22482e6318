/** Calls Rolldown with the options that all parts of the build share. The working directory must be the root. */
import path from "node:path";

import { build } from "rolldown";

/**
 * Bundles TypeScript sources, so that the compiler need not have run. Fails on any warning, such as for a missing
 * import.
 *
 * @returns The files that went into the bundle, relative to the root.
 */
export async function bundle(options) {
  const conditions = ["@quorate/source", options.platform, "import", "default"];
  const { output } = await build({
    cwd: process.cwd(),
    tsconfig: false,
    resolve: { conditionNames: conditions },
    checks: { pluginTimings: false, ineffectiveDynamicImport: false },
    onLog(level, log, print) {
      print(level === "warn" ? "error" : level, log);
    },
    ...options,
    // Comments are dropped, because Node would scan them at every start. THIRD-PARTY-LICENSES has the licences.
    output: { comments: { legal: false, jsdoc: false }, ...options.output },
  });
  const modules = output.flatMap(({ moduleIds = [] }) => moduleIds).filter((id) => path.isAbsolute(id));
  return modules.map((file) => path.relative(".", file).replaceAll(path.sep, "/"));
}
