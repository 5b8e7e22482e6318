/** The locks of a cell, for the status page. */

import { type Cell, isAllowed } from "@quorate/chubby-protocol";
import { LISTED_PARTICIPANTS, lockPage, type LockQuery, previewOf, withAncestors } from "@quorate/service";
import type { LockListing, Participant } from "@quorate/service/view-responses";

/**
 * Lists the held locks, but only on files that the caller (`principals`) may list and read. By Chubby's convention, an
 * exclusive holder writes its name into the file, and that name is shown (Burrows 2006, §2.6).
 */
export function heldLocks(cell: Cell, principals: readonly string[], query: LockQuery): LockListing {
  const { files, handles, sessions } = cell;
  const isVisible = withAncestors((path) => {
    const file = files.get(path);
    return file !== undefined && isAllowed(files, file, "read", principals);
  });
  return lockPage(handles.lockedPaths(), query, isVisible, (name) => {
    const file = files.get(name)!;
    const { first, length } = handles.queueOf(name, LISTED_PARTICIPANTS);
    const { mode } = first[0]!;
    const { text = "" } = previewOf(file.contents.length, () => file.contents);
    // Use the contents as the holder's name only if they were written after the lock was taken. Older contents would
    // name an earlier holder.
    const isNamed = mode === "exclusive" && file.contentGeneration > file.lockGeneration;
    const participants = (state: string, value: string): readonly Participant[] =>
      first
        .filter(({ lock }) => lock === state)
        .map(({ session }) => ({ name: value, owner: `session ${sessions.get(session)!.number}` }));
    const holders = participants("held", isNamed ? text : "");
    return { name, mode, holders, waiters: participants("waiting", ""), more: length - first.length };
  });
}
