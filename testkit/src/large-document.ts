/** Work for documents that cannot be cut into steps, and that takes much memory. */

import type { Cluster } from "./cluster.ts";
import { COMMAND } from "./node-process.ts";
import { Program } from "./programs.ts";

const KEYS = Array.from({ length: 10 }, (_, key) => `k${key}`);
const CLIENT = 1_000_000;

/**
 * An update in the format of Yjs with an array of this many maps of ten numbers. 45,000 of them have over 7 MB, and take
 * 200 MB when open.
 */
export function manyMaps(count: number): Uint8Array {
  const bytes: number[] = [];
  const write = (...values: readonly (number | string)[]): void => {
    for (let value of values) {
      if (typeof value === "string") bytes.push(value.length, ...Buffer.from(value));
      else {
        for (; value > 127; value >>>= 7) bytes.push(128 | (value & 127));
        bytes.push(value);
      }
    }
  };
  const structs = 1 + KEYS.length;
  write(1, count * structs, CLIENT, 0);
  for (let clock = 0; clock < count * structs; clock += structs) {
    // A map: the first in the root, or after the one before.
    if (clock === 0) write(0x07, 1, "rows", 1);
    else {
      bytes.push(0x87);
      write(CLIENT, clock - structs, 1);
    }
    // An entry of that map, with one integer.
    for (const key of KEYS) write(0x28, 0, CLIENT, clock, key, 1, 125, 42);
  }
  // No deletions.
  write(0);
  return Uint8Array.from(bytes);
}

/** Runs `quorate documents import`. Resolves to its messages: "" if the document is stored. */
export async function importDocument(
  cluster: Cluster,
  name: string,
  update: Uint8Array,
): Promise<string> {
  const command = [COMMAND, "documents", "import", name, ...cluster.endpointsFor("documents")];
  const program = new Program(process.execPath, command, { NODE_OPTIONS: "" }, { stdio: "pipe" });
  program.child.stdin!.end(update);
  const status = await program.exited;
  return status === 0 ? "" : `${program.stderr} (status ${status})`;
}
