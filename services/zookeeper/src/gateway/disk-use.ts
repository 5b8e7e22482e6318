/** The disk space of a server's directories. */

import { readdirSync, statSync } from "node:fs";
import path from "node:path";

/** Size in bytes of a file, or of all files below a directory. It is 0 if the path does not exist. */
export function diskUse(file: string): number {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats?.isDirectory() !== true) return stats?.size ?? 0;
  return readdirSync(file).reduce((sum, name) => sum + diskUse(path.join(file, name)), 0);
}
