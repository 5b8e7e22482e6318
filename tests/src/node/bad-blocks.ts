/**
 * Makes one block of a node's file of values unreadable, as a failing sector is. Preload it with `--import`.
 *
 * The file `FILE.bad` holds the offset of the block in `FILE`. Reading the block fails with EIO until it has been
 * written. The memory map is not affected, because a test cannot fake a fault there.
 */

import fs from "node:fs";

type Call = (descriptor: number, bytes: Uint8Array, at: number, length: number, position: number, done: Done) => void;
type Done = (error: Error | null, bytes?: number) => void;

/** Returns the path of the file that marks a bad block in this range of an open file, if there is one. */
function markIn(descriptor: number, position: number, length: number): string | undefined {
  const mark = `${fs.readlinkSync(`/proc/self/fd/${descriptor}`)}.bad`;
  const offset = fs.existsSync(mark) ? Number(fs.readFileSync(mark, "utf8")) : -1;
  return position <= offset && offset < position + length ? mark : undefined;
}

const { read, write } = fs;
const faulty: Readonly<Record<string, Call>> = {
  read(...args) {
    const [descriptor, , , length, position, done] = args;
    if (markIn(descriptor, position, length) === undefined) read(...args);
    else done(Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" }));
  },
  write(...args) {
    const [descriptor, , , length, position] = args;
    const mark = markIn(descriptor, position, length);
    if (mark !== undefined) fs.rmSync(mark);
    write(...args);
  },
};
Object.assign(fs, faulty);
