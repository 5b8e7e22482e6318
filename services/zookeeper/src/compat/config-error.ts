import { readFileSync } from "node:fs";

import { readTextFile } from "@quorate/net/text-file";

/** An error in a configuration, with a message for the operator. */
export class ZooConfigError extends Error {
  override readonly name = "ZooConfigError";
}

/** Reads a file that a configuration names. @throws ZooConfigError */
export function readFile(file: string): Buffer {
  return readWith(file, (path) => readFileSync(path));
}

/** Like {@link readFile}, for a text that ZooKeeper reads as UTF-8. @throws ZooConfigError */
export function readText(file: string): string {
  return readWith(file, readTextFile);
}

function readWith<T>(file: string, read: (file: string) => T): T {
  try {
    return read(file);
  } catch (error) {
    throw new ZooConfigError(`cannot read ${file}: ${(error as Error).message}`);
  }
}
