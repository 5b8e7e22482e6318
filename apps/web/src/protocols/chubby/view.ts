/** What a node of a cell has of the lock and the files. */

import { type CellNode, ClientNode, FILES, ServerNode } from "@quorate/specs/chubby";

export interface CellView {
  readonly role: "master" | "replica" | "client" | "file server";
  /** The lock generation that a client regards as its own, or that of the last write on the file server. */
  readonly generation?: number | undefined;
  /** The content generation of each of `FILES` in the cache of a client: 0 for a cached absence. */
  readonly files?: readonly (number | undefined)[];
}

/** Returns `before` if nothing has changed. */
export function viewOf(process: CellNode, before: CellView | undefined): CellView {
  const view = read(process);
  const isSame =
    before?.role === view.role &&
    before.generation === view.generation &&
    before.files?.join() === view.files?.join();
  return isSame ? before : view;
}

function read(process: CellNode): CellView {
  if (process instanceof ServerNode)
    return { role: process.server.master === undefined ? "replica" : "master" };
  if (!(process instanceof ClientNode))
    return { role: "file server", generation: process.generation || undefined };
  const files = FILES.map((path) => {
    const cached = process.session?.cache.files.get(path);
    return cached && (cached.stat?.contentGeneration ?? 0);
  });
  return { role: "client", generation: process.lock, files };
}
