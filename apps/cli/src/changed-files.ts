/**
 * Detects that files were rewritten or replaced. This also works behind symbolic links, which Kubernetes uses to update
 * a Secret's files.
 */

import fs from "node:fs";

/**
 * Returns a function that reports whether any of the files has changed since that function was created or last called.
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
