import fs from "node:fs";
import path from "node:path";

import { syncDirectorySync } from "./sync-directory.ts";

/**
 * Replaces or creates a small file durably: a crash leaves the old content or the new. Blocks, so it is for rare writes.
 * @param mode - Its permissions. Default: those that it has.
 */
export function replaceFile(file: string, content: string | Uint8Array, mode?: number): void {
  const permissions = mode ?? fs.statSync(file, { throwIfNoEntry: false })?.mode ?? 0o666;
  const aside = `${file}.tmp`;
  // The file of an interrupted attempt would keep its own permissions.
  fs.rmSync(aside, { force: true });
  fs.writeFileSync(aside, content, { mode: permissions & 0o777, flush: true });
  fs.renameSync(aside, file);
  syncDirectorySync(path.dirname(file));
}
