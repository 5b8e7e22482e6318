/**
 * Closes both logs of a move to their users. The source is closed for good, because the target would lack any later
 * change. The target is closed until it is complete, because a document that has not arrived yet would look empty.
 *
 * A move records these states with marks in the logs. A mark is the revocation of a reserved document name, because
 * both kinds of log keep revocations in order with the changes, and members of an earlier release can store them too.
 * A node that has applied a change therefore knows all earlier marks. So a change either comes before the source's mark
 * and is copied, or is never acknowledged.
 */

import type { DocumentLog } from "../log/log.ts";
import type { DocumentStore } from "../state/document-store.ts";

/** The reserved names. `moved` closes a source and `resumed` reopens it, and the other two do the same for a target. */
export const MARKS = { moved: "\0moved", resumed: "\0resumed", filling: "\0filling", filled: "\0filled" } as const;
// These two texts also close WebSockets, whose reasons may have at most 123 bytes.
const MOVED = "this log has been moved, and takes no more changes: use the database or dataDir that it was moved to";
export const UNFINISHED = "a move into this log has not finished: wait for moveTo, or call it again if it has failed";

type Commands = Pick<DocumentLog, "catchUp" | "execute">;

export function isMark(name: string): boolean {
  return Object.values<string>(MARKS).includes(name);
}

/** Whether the log is the source of a move that is running or has finished. */
export function isMoved({ revocations }: DocumentStore): boolean {
  return revocations.epochOf(MARKS.moved) > revocations.epochOf(MARKS.resumed);
}

/** Whether the log is the target of a move that has not finished. */
export function isFilling({ revocations }: DocumentStore): boolean {
  return revocations.epochOf(MARKS.filling) > revocations.epochOf(MARKS.filled);
}

/** Returns why a move has closed the log to changes, or "" if it is open. */
export function moveFault(documents: DocumentStore): string {
  if (isMoved(documents)) return MOVED;
  return isFilling(documents) ? UNFINISHED : "";
}

/**
 * Wraps a log so that it refuses commands while a move has closed it. If the log is closed while a command is under
 * way, the outcome is unknown, because the move may or may not copy its effect.
 */
export function whileOpen(log: Commands, documents: DocumentStore): Commands {
  return {
    catchUp: (name, reply) => log.catchUp(name, reply),
    execute(command, reply) {
      const text = moveFault(documents);
      if (text !== "") return reply({ type: "done", result: { type: "refused", reason: "revoked", text } });
      log.execute(command, (outcome) =>
        reply(moveFault(documents) === "" ? outcome : { type: "unknown", reason: "stopped" }),
      );
    },
  };
}
