/**
 * Keeps a log that has been moved from acknowledging further changes, which the new log would lack.
 *
 * A move first marks its source. The mark is the revocation of a name that no document can have, so both kinds of log
 * order it with the changes, and members of an earlier release store it too. A node that has applied a change knows all
 * earlier marks. So each change either comes before the mark and is copied, or is never acknowledged.
 */

import type { DocumentLog } from "../log/log.ts";
import type { DocumentStore } from "../state/document-store.ts";

/** The names whose revocations say that a move has begun, and that it was given up. */
export const MARKS = { moved: "\0moved", resumed: "\0resumed" } as const;
export const MOVED =
  "this log has been moved, and takes no more changes: use the database or dataDir that it was moved to";

type Commands = Pick<DocumentLog, "catchUp" | "execute">;

export function isMoved({ revocations }: DocumentStore): boolean {
  return revocations.epochOf(MARKS.moved) > revocations.epochOf(MARKS.resumed);
}

/** Returns a view of the log for commands that change something which a move has to carry over. */
export function untilMoved(log: Commands, documents: DocumentStore): Commands {
  return {
    catchUp: (name, reply) => log.catchUp(name, reply),
    execute(command, reply) {
      if (isMoved(documents))
        return reply({ type: "done", result: { type: "refused", reason: "revoked", text: MOVED } });
      log.execute(command, (outcome) => reply(isMoved(documents) ? { type: "unknown", reason: "stopped" } : outcome));
    },
  };
}
