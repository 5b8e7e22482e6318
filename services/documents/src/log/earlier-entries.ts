/**
 * Keeps a member from giving today's meaning to the first release's entries. That release accepted edits of a deleted
 * document, and more than a hundred labelled versions. A member would drop such changes, and disagree with one whose
 * checkpoint has them. Nothing on a disk says which of the first two releases has written an entry, so the member stops
 * at one whose meaning depends on that, and lets the operator say. In PostgreSQL, the tables tell us instead: see
 * first-release.ts.
 */

import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

import { HostError, readAdmissionState } from "@quorate/host";
import { replaceFile } from "@quorate/storage";

/**
 * The file has the time, in milliseconds since 1970, from which on the entries have today's meaning. The id of the
 * node's last start follows. An earlier release does not update that id, so it shows a rollback. A time without
 * an id always counts.
 */
const FILE = "documents-since";

export interface EarlierEntries {
  /**
   * Checks an entry that had another meaning in the first release.
   * @throws HostError if that release may have written it.
   */
  readonly check: (timeMs: number) => void;
  /**
   * Removes the id from the file, because this start changes it too, and may fail before it has recorded the new one.
   */
  readonly beginStart: () => void;
  /** Writes the file. Call it once the node has started. */
  readonly record: () => void;
}

/** @param hasRun - Whether the documents service has run on this directory before. */
export function earlierEntries(dataDir: string, hasRun: boolean): EarlierEntries {
  const file = path.join(dataDir, FILE);
  const lastRun = (): string => readAdmissionState(dataDir)?.disk.run ?? "";
  const [time = "", run] = existsSync(file) ? readFileSync(file, "utf8").trim().split(" ") : [];
  const isKnown = time !== "" && (run === undefined || run === lastRun());
  const sinceMs = isKnown ? Number(time) : hasRun ? Date.now() : 0;
  return {
    check(timeMs) {
      if (timeMs >= sinceMs) return;
      const reason =
        "an earlier release has deleted a document or kept too many versions, and the log does not say which release. " +
        `If it was 75ef17e06 or a later one, write 0 into ${file} and start again. ` +
        "If it was 2b3b313b, start that again, take a backup, and restore it with this release";
      throw new HostError({ code: "halted", group: "documents", reason });
    },
    beginStart() {
      if (isKnown && run !== undefined) replaceFile(file, `${sinceMs}\n`);
    },
    record: () => replaceFile(file, `${sinceMs} ${lastRun()}\n`),
  };
}
