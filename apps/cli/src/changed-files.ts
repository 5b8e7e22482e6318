/**
 * Detects that files were rewritten or replaced. This also works behind symbolic links, which Kubernetes uses to update
 * a Secret's files.
 */

import fs from "node:fs";

/**
 * Returns a function that tells whether any of the files has changed since its previous call. The first call compares
 * with the files as they are now.
 */
export function changedFiles(files: readonly string[]): () => boolean {
  const look = (): string => files.map(stampOf).join();
  let seen = look();
  return () => {
    const before = seen;
    seen = look();
    return seen !== before;
  };
}

function stampOf(file: string): string {
  try {
    const { ino, size, ctimeMs } = fs.statSync(file);
    return `${ino} ${size} ${ctimeMs}`;
  } catch {
    return "unreadable";
  }
}
