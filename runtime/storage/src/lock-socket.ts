/**
 * A socket on which the holder of a data directory's lock listens. It shows whether the holder is alive in cases where
 * a pid cannot. A process in another container does not see the holder's pid, and without `/proc` nobody can tell
 * whether a pid has been reused. The kernel refuses connections once the holder has exited, and accepts them while it
 * is merely paused.
 *
 * The socket is a Unix socket in the data directory, or a named pipe on Windows. If the file system does not support
 * sockets, the lock relies on the pid alone.
 */

import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";

import { errnoOf } from "./errors.ts";

/**
 * What probing a lock's socket has found. `abandoned` proves that the process that created the socket has exited. With
 * `unknown`, the socket may never have existed.
 */
export type SocketState = "listening" | "abandoned" | "unknown";

/** The longest path of a Unix socket that all systems accept. */
const PATH_BYTES = 103;

/** A path that leads to a socket until `close` is called. */
interface SocketPath {
  readonly path: string;
  readonly close: () => void;
}

/** Listens on the socket `name` in a directory. Resolves to a function that closes and removes it. */
export async function listenIn(directory: string, name: string): Promise<() => void> {
  const socket = pathTo(directory, name);
  if (socket === undefined) return () => {};
  const server = net.createServer((connection) => connection.destroy()).unref();
  server.on("error", () => {});
  // Without `exclusive`, a `node:cluster` worker would have the primary process listen on its behalf.
  await once(server.listen({ path: socket.path, exclusive: true }), "listening").catch(() => {});
  let isOpen = true;
  return () => {
    if (!isOpen) return;
    isOpen = false;
    server.close();
    socket.close();
  };
}

/** Finds out whether a process listens on the socket `name` in a directory. */
export async function probe(directory: string, name: string): Promise<SocketState> {
  const socket = pathTo(directory, name);
  if (socket === undefined) return "unknown";
  const connection = net.connect(socket.path);
  try {
    await once(connection, "connect");
    return "listening";
  } catch (error) {
    const code = errnoOf(error);
    // EAGAIN means that the socket's backlog is full, so its process is alive but paused.
    if (code === "EAGAIN") return "listening";
    // The file of a Unix socket outlives its process, whereas a pipe disappears with it.
    const ended = process.platform === "win32" ? "ENOENT" : "ECONNREFUSED";
    return code === ended ? "abandoned" : "unknown";
  } finally {
    connection.destroy();
    socket.close();
  }
}

/**
 * Returns a usable path to the socket. If the direct path is too long for a socket, the result goes through a file
 * descriptor of the directory, or through a temporary symlink.
 */
function pathTo(directory: string, name: string): SocketPath | undefined {
  try {
    const real = fs.realpathSync.native(directory);
    if (process.platform === "win32") {
      const id = createHash("sha256").update(real.toLowerCase()).digest("hex");
      return { path: `\\\\.\\pipe\\quorate-${id}-${name}`, close: () => {} };
    }
    const direct = path.join(real, name);
    if (Buffer.byteLength(direct) <= PATH_BYTES) return { path: direct, close: () => {} };
    if (process.platform === "linux" && fs.existsSync("/proc/self/fd")) {
      const descriptor = fs.openSync(real, "r");
      return { path: `/proc/self/fd/${descriptor}/${name}`, close: () => fs.closeSync(descriptor) };
    }
    const link = path.join(tmpdir(), `quorate-${randomUUID().slice(0, 8)}`);
    // Give up if even this path is too long, because Node would silently truncate it.
    if (Buffer.byteLength(path.join(link, name)) > PATH_BYTES) return undefined;
    fs.symlinkSync(real, link);
    return { path: path.join(link, name), close: () => fs.rmSync(link, { force: true }) };
  } catch {
    return undefined;
  }
}
