import fs from "node:fs";

/**
 * Makes the creation, renaming and deletion of the entries of a directory durable. Blocks, so it is for rare writes.
 */
export function syncDirectorySync(directory: string): void {
  // Windows cannot open a directory, and makes entries durable without a sync.
  if (process.platform === "win32") return;
  const descriptor = fs.openSync(directory, "r");
  try {
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}
