/** The locks of a cell, for the status page. */

import { type Cell, isAllowed } from "@quorate/locks";
import {
  LISTED_PARTICIPANTS,
  lockPage,
  type LockQuery,
  previewOf,
  withAncestors,
} from "@quorate/service";
import type { LockListing, Participant } from "@quorate/service/things";

/** The locks of the files that the principals may list and read. An exclusive holder writes its name to the file (Burrows 2006, §2.6). */
export function heldLocks(
  cell: Cell,
  principals: readonly string[],
  query: LockQuery,
): LockListing {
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
    // Older contents would name an earlier holder.
    const isNamed = mode === "exclusive" && file.contentGeneration > file.lockGeneration;
    const participants = (state: string, value: string): readonly Participant[] =>
      first
        .filter(({ lock }) => lock === state)
        .map(({ session }) => ({ name: value, owner: `session ${sessions.get(session)!.number}` }));
    const holders = participants("held", isNamed ? text : "");
    return {
      name,
      mode,
      holders,
      waiters: participants("waiting", ""),
      more: length - first.length,
    };
  });
}
