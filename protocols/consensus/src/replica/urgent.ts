/** The messages of a replica that may overtake batches, entries and pieces of snapshots (kernel K22). */

import type { LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import { isProbe, type ReplicaMessage } from "./messages.ts";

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
      // A loss probe queues behind snapshot pieces. When it arrives, the receiver treats all missing pieces
      // as lost. A copy that overtakes the pieces must not have that effect, so it gets `requestSentAt` 0, which only
      // says that the transfer is alive.
      const isRequestedProbe = isProbe(outer) && outer.requestSentAt > 0;
      return isRequestedProbe ? { ...outer, requestSentAt: 0 } : undefined;
    }
    case "readIndex":
    case "readAt":
    case "vouchRequest":
    case "vouch":
    case "busy":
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
