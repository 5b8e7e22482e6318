/** Validates an AppendEntries message, so that entries that no correct leader would send are rejected (kernel K20). */

import { demand } from "@quorate/kernel";

import { demandAgreement } from "../log/divergence.ts";
import type { Index } from "../log/entry.ts";
import type { Log } from "../log/log.ts";
import type { Message } from "./messages.ts";

const NEVER_REPLACED = "raft-I5: committed entries are never replaced";

/**
 * Checks that the entries' terms are in order, and that the entries agree with what the receiver has committed. A
 * leader that disagrees was either elected by a member that has forgotten entries, or is hostile.
 * @param commitIndex - The receiver's commit index.
 * @throws MalformedInput if a check fails.
 */
export function checkAppend(
  { commit, entries, prevIndex, prevTerm, term: leaderTerm }: Extract<Message, { type: "append" }>,
  log: Log,
  commitIndex: Index,
): void {
  let last = prevTerm;
  for (const { term } of entries) {
    demand(term >= last && term <= leaderTerm, "raft-I13: terms never fall along a log");
    last = term;
  }
  if (prevIndex > commitIndex) return;
  demandAgreement((log.termAt(prevIndex) ?? prevTerm) === prevTerm, NEVER_REPLACED);
  if (prevIndex === commitIndex) return;
  // A compacted entry cannot be compared, but its term was at most the base's (raft-I13). Only what the leader has
  // committed counts here, because a deposed leader may have uncommitted entries with a higher term (figure 8).
  const compacted = Math.min(commit, log.base.index, prevIndex + entries.length) - prevIndex;
  if (compacted >= 0) demandAgreement((entries[compacted - 1]?.term ?? prevTerm) <= log.base.term, NEVER_REPLACED);
  const first = Math.max(prevIndex + 1, log.firstIndex);
  const committed = entries.slice(first - prevIndex - 1, commitIndex - prevIndex);
  const isSame = log.countMatching(first, committed) === committed.length;
  demandAgreement(isSame, NEVER_REPLACED);
}
