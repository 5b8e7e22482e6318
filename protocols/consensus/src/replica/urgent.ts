/** The messages of a replica that may overtake batches, entries and pieces of snapshots (kernel K22). */

import type { LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import { isMark, type ReplicaMessage } from "./messages.ts";

export function urgentForm<L extends LogVocabulary>(
  outer: ReplicaMessage<L>,
  log: OrderedLog<L>,
): ReplicaMessage<L> | undefined {
  switch (outer.type) {
    case "log": {
      const message = log.urgent?.(outer.message);
      if (message === undefined) return undefined;
      return message === outer.message ? outer : { type: "log", message };
    }
    case "piece": {
      // The urgent copy of a mark may overtake pieces, so it must not reveal losses. With `requestSentAt` 0 it only
      // shows that the transfer is alive.
      const isRequestedMark = isMark(outer) && outer.requestSentAt > 0;
      return isRequestedMark ? { ...outer, requestSentAt: 0 } : undefined;
    }
    case "readIndex":
    case "readAt":
    case "pieceRequest":
    case "transferEnded":
    case "sendSnapshot":
    case "snapshotStatus":
    case "report":
      return outer;
    default:
      return undefined;
  }
}
