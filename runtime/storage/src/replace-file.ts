import fs from "node:fs";
import path from "node:path";

import { syncDirectorySync } from "./sync-directory.ts";

/**
 * Replaces or creates a small file atomically and durably, so that a crash leaves either the old or the new content. It
 * blocks, so use it only for rare writes.
 * @param mode - The file's permissions. Default: those of the existing file.
 */
export function replaceFile(file: string, content: string | Uint8Array, mode?: number): void {
  const permissions = mode ?? fs.statSync(file, { throwIfNoEntry: false })?.mode ?? 0o666;
  const aside = `${file}.tmp`;
  // Remove a temporary file left by an interrupted attempt, because it would keep its own permissions.
  fs.rmSync(aside, { force: true });
  fs.writeFileSync(aside, content, { mode: permissions & 0o777, flush: true });
  fs.renameSync(aside, file);
  syncDirectorySync(path.dirname(file));
}
