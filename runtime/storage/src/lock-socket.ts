/**
 * A Unix socket in a data directory, on which the holder of the lock listens. A process in another container cannot see
 * the holder, but can connect to the socket through a shared volume. The kernel refuses connections once the holder has
 * ended, and accepts them while it is paused.
 *
 * Only on Linux, and only on file systems with sockets. Elsewhere there is no socket, and the lock works without it.
 */

import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";

import { errnoOf } from "./errors.ts";

/** Listens on the socket `name` in a directory. Resolves to a function that closes and removes it. */
export async function listenIn(directory: string, name: string): Promise<() => void> {
  const place = openPlace(directory, name);
  if (place === undefined) return () => {};
  const server = net.createServer((socket) => socket.destroy()).unref();
  server.on("error", () => {});
  // Without `exclusive`, a worker of node:cluster would let its primary process listen.
  await once(server.listen({ path: place.path, exclusive: true }), "listening").catch(() => {});
  let isOpen = true;
  return () => {
    if (!isOpen) return;
    isOpen = false;
    server.close();
    place.close();
  };
}

/** Whether a process listens on the socket `name` in a directory. */
export async function isListenedTo(directory: string, name: string): Promise<boolean> {
  const place = openPlace(directory, name);
  if (place === undefined) return false;
  const socket = net.connect(place.path);
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    // The queue of a paused process is full.
    return errnoOf(error) === "EAGAIN";
  } finally {
    socket.destroy();
    place.close();
  }
}

/** The path of a socket has at most 107 bytes, so it leads through a descriptor of the directory. */
function openPlace(
  directory: string,
  name: string,
): { readonly path: string; readonly close: () => void } | undefined {
  if (process.platform !== "linux") return undefined;
  try {
    const descriptor = fs.openSync(directory, "r");
    return { path: `/proc/self/fd/${descriptor}/${name}`, close: () => fs.closeSync(descriptor) };
  } catch {
    return undefined;
  }
}
