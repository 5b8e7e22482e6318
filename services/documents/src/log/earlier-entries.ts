/**
 * Keeps a member from giving today's meaning to the first release's entries. That release accepted edits of a deleted
 * document, and more than a hundred labelled versions. A member would drop such changes, and disagree with one whose
 * checkpoint has them. Nothing on a disk says which of the first two releases has written an entry, so the member stops
 * at one whose meaning depends on that, and lets the operator say. In PostgreSQL, the tables tell us instead: see
 * first-release.ts.
 */

import { existsSync } from "node:fs";
import path from "node:path";

import { HostError, readOrigin } from "@quorate/host";
import { replaceFile } from "@quorate/storage";

/** This empty file says that the first release has not written the log. */
const FILE = "documents-after-2b3b313b";

/**
 * Returns the check for an entry that an earlier release has written, and that had another meaning in the first one.
 * The check throws a `HostError` if the first release may have written it.
 * @param hasRun - Whether the documents service has run on this directory before.
 */
export function earlierEntryCheck(dataDir: string, hasRun: boolean): () => void {
  const file = path.join(dataDir, FILE);
  if (!hasRun || existsSync(file)) return () => {};
  return () => {
    const reason =
      "an earlier release has deleted a document or kept too many versions, and the log does not say which release. " +
      `If it was 75ef17e06, create the empty file ${file} and start again. ` +
      "If it was 2b3b313b, start that again, take a backup, and restore it with this release";
    throw new HostError({ code: "halted", group: "documents", reason });
  };
}

/**
 * Records that the first release has not written the log of a new member, which may get it from members of the second.
 * A restored member needs no record, because it has no such log. Without one, it notices a rollback.
 */
export function markNewMember(dataDir: string): void {
  if (readOrigin(dataDir) === undefined) replaceFile(path.join(dataDir, FILE), "");
}
