/** What one node in the Chubby simulation knows about the lock and the files. */

import { type CellNode, ClientNode, FILES, ServerNode } from "@quorate/subjects/chubby";

export interface CellView {
  readonly role: "master" | "replica" | "client" | "file server";
  /**
   * For a client, the generation (sequencer) of the lock that it believes it holds. For the file server, the generation
   * of the last write.
   */
  readonly generation?: number | undefined;
  /**
   * For a client, the version (content generation) at which it has cached each file in `FILES`. The value 0 means that
   * it has cached the file's absence.
   */
  readonly files?: readonly (number | undefined)[];
}

/** Extracts what the page shows of a node. Returns the previous result, `before`, if nothing has changed. */
export function viewOf(process: CellNode, before: CellView | undefined): CellView {
  const view = read(process);
  const isSame =
    before?.role === view.role && before.generation === view.generation && before.files?.join() === view.files?.join();
  return isSame ? before : view;
}

function read(process: CellNode): CellView {
  if (process instanceof ServerNode) return { role: process.server.master === undefined ? "replica" : "master" };
  if (!(process instanceof ClientNode)) return { role: "file server", generation: process.generation || undefined };
  const files = FILES.map((path) => {
    const cached = process.session?.cache.files.get(path);
    return cached && (cached.stat?.contentGeneration ?? 0);
  });
  return { role: "client", generation: process.lock, files };
}
