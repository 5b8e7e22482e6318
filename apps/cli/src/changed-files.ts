/** Detects that files were written or replaced, also behind symbolic links, as Kubernetes does for the files of a Secret. */

import fs from "node:fs";

/** Returns a function that tells whether one of the files has changed since its previous call, or since this one. */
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
