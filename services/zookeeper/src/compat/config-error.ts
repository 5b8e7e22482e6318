import { readFileSync } from "node:fs";

/** An error in a configuration, with a message for the operator. */
export class ZooConfigError extends Error {
  override readonly name = "ZooConfigError";
}

/** Reads a file that a configuration names. @throws ZooConfigError */
export function readFile(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new ZooConfigError(`cannot read ${file}: ${(error as Error).message}`);
  }
}
