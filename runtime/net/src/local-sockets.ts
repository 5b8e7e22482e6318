/**
 * Makes a socket's file name usable on every system. Our addresses name a local socket by a file, as in
 * `unix:/var/lib/quorate/quorate.sock`. But Unix limits the length of that name, and Node on Windows has only named
 * pipes.
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";

/** The longest path of a Unix socket that all systems accept. Node cuts longer ones without an error. */
const PATH_BYTES = 103;
const PIPES = "\\\\.\\pipe\\";

/**
 * Short aliases for directories whose own paths are too long for a socket, keyed by the directory's device and inode.
 * They stay valid until this process exits.
 */
const shortcuts = new Map<string, string>();

/**
 * Returns the path under which `listen` and `connect` reach the socket that `file` names.
 * @throws Error from the file system, or if no path to the socket is short enough.
 */
export function systemPath(file: string): string {
  const isWindows = process.platform === "win32";
  if (isWindows ? file.startsWith(PIPES) : Buffer.byteLength(file) <= PATH_BYTES) return file;
  const [directory, name] = [path.dirname(file), path.basename(file)];
  const found = fs.statSync(directory, { throwIfNoEntry: false, bigint: true });
  // Leave it to `listen` or `connect` to report the missing directory.
  if (found === undefined) return file;
  // Unlike its path, a directory's id is the same however the user has spelled it.
  const id = `${found.dev}-${found.ino}`;
  if (isWindows) return `${PIPES}quorate-${id}-${name}`;
  const short = `${shortcuts.getOrInsertComputed(id, () => shortcutTo(directory))}/${name}`;
  if (Buffer.byteLength(short) <= PATH_BYTES) return short;
  throw new Error(`${file} has more than ${PATH_BYTES} bytes: choose a shorter name`);
}

function shortcutTo(directory: string): string {
  // Prefer an open descriptor of the directory, because it needs no writable file system and leaves nothing behind.
  if (fs.existsSync("/proc/self/fd")) return `/proc/self/fd/${fs.openSync(directory, "r")}`;
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
  process.once("exit", () => fs.rmSync(folder, { recursive: true, force: true }));
  const link = path.join(folder, "d");
  fs.symlinkSync(path.resolve(directory), link);
  return link;
}
