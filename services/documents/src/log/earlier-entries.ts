/**
 * Keeps a member from dropping edits that the first release has acknowledged. That release accepted edits of a deleted
 * document, and more than a hundred labelled versions. Later ones refuse both, and a cluster's log does not say which
 * release has written an entry. So if the member would refuse such an entry from before its upgrade, it stops, and
 * lets the operator say. In PostgreSQL, the tables tell us instead: see first-release.ts.
 */

import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

import { HostError, readAdmissionState } from "@quorate/host";
import { replaceFile } from "@quorate/storage";

/**
 * The file has the time, in milliseconds since 1970, from which on the entries have today's meaning. The id of the
 * node's last start follows. An earlier release does not update that id, so it shows a rollback.
 */
const FILE = "documents-since";

export interface EarlierEntries {
  /**
   * Checks an entry that the store has refused, but that the first release would have accepted.
   * @throws HostError if that release may have written it.
   */
  readonly check: (name: string, timeMs: number) => void;
  /** Writes the file. Call it once the node has started. */
  readonly record: () => void;
}

/** @param hasRun - Whether the documents service has run on this directory before. */
export function earlierEntries(dataDir: string, hasRun: boolean): EarlierEntries {
  const file = path.join(dataDir, FILE);
  const lastRun = (): string => readAdmissionState(dataDir)?.disk.run ?? "";
  const [time = "", run] = existsSync(file) ? readFileSync(file, "utf8").trim().split(" ") : [];
  // The operator writes only the time.
  const isKnown = time !== "" && (run === undefined || run === lastRun());
  const sinceMs = isKnown ? Number(time) : hasRun ? Date.now() : 0;
  return {
    check(name, timeMs) {
      if (timeMs >= sinceMs) return;
      const reason =
        `its log has a change of ${JSON.stringify(name)} that release 2b3b313b has accepted, and that later releases refuse. ` +
        "If that release ran here last, start it again, take a backup, and restore that with this release. " +
        `If a later one did, write 0 into ${file}, and start again`;
      throw new HostError({ code: "halted", group: "documents", reason });
    },
    record: () => replaceFile(file, `${sinceMs} ${lastRun()}\n`),
  };
}
