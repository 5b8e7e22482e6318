/**
 * Tells the applications on one machine apart. They all default to the same port and the same seed, so without a secret
 * their meshes would merge, and each would get the other's data and messages.
 */

import { readFileSync } from "node:fs";
import path from "node:path";

/**
 * Returns a text that is the same for all programs of this application: the directory of the main script's package,
 * and the package's name. The name tells containers apart, which often have their code in the same directory.
 */
export function applicationId(): string {
  const [, script = ""] = process.argv;
  // A script in node_modules, such as `next`, is a tool that runs the application in the working directory.
  const isOwn = path.isAbsolute(script) && !script.split(path.sep).includes("node_modules");
  // `node .` names a directory instead of a file, so the search begins at the script itself.
  for (let directory = isOwn ? script : process.cwd(); ; directory = path.dirname(directory)) {
    const name = packageNameIn(directory);
    if (name !== undefined) return `${name} in ${directory}`;
    if (directory === path.dirname(directory)) return isOwn ? path.dirname(script) : process.cwd();
  }
}

function packageNameIn(directory: string): string | undefined {
  try {
    const manifest: { name?: unknown } = JSON.parse(readFileSync(path.join(directory, "package.json"), "utf8"));
    return typeof manifest.name === "string" ? manifest.name : "a package";
  } catch {
    return undefined;
  }
}
