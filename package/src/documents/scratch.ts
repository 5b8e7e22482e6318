/**
 * An instance of `Documents` without a `dataDir` keeps its documents in the application's database. Its node still
 * needs somewhere to put its log, so it gets a temporary directory that lasts only as long as the instance.
 */

import { mkdtempSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";

import { QuorateError } from "@quorate/calls";
import type { Hooks } from "@quorate/documents/hooks";

import type { NodeOptions } from "../node/options.ts";

export interface Scratch {
  /** The options with which the node starts. */
  readonly options: Pick<NodeOptions, "dataDir" | "flags">;
  remove(): void;
  /**
   * Removes the directory after the node has stopped.
   * @throws QuorateError `unavailable` if documents have undelivered changes. The directory is then kept, because it has the only copy.
   */
  close(undelivered: number): void;
}

/**
 * Default settings without a `dataDir`. Other instances may write to the same database, so open documents are reloaded
 * regularly, and closed ones are unloaded soon.
 */
const FLAGS = { documentsUnloadMs: 5000, documentsRefreshMs: 2000 };

/** Creates the temporary directory. @throws TypeError if the options need a lasting disk. */
export function scratchFor(options: Hooks & Pick<NodeOptions, "members" | "flags">): Scratch {
  const { load, change, members, flags = {} } = options;
  if (members ?? flags["join"]) {
    throw new TypeError("a member of a cluster needs a dataDir; instances without one share only your database");
  }
  if (!(load ?? flags["documentsLoadUrl"]) || !(change ?? flags["documentsChangeUrl"])) {
    throw new TypeError(
      "without a dataDir, documents exist only in your database: pass the load and change hooks, or a dataDir",
    );
  }
  const dataDir = mkdtempSync(path.join(os.tmpdir(), "quorate-documents-"));
  const remove = (): void => rmSync(dataDir, { recursive: true, force: true });
  const given = Object.entries(flags).filter(([, value]) => value !== undefined);
  return {
    options: { dataDir, flags: { ...FLAGS, ...Object.fromEntries(given) } },
    remove,
    close(undelivered) {
      if (undelivered === 0) return remove();
      throw new QuorateError(
        "unavailable",
        `the change hook has not stored ${undelivered} of the documents; to deliver them, start once with dataDir: ${JSON.stringify(dataDir)}`,
      );
    },
  };
}
