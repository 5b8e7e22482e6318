/** Records that a disk has lost (paxos-M27), after protocol-aware recovery (Alagappan et al. 2018). */

import { unreachable } from "@quorate/kernel";

import type { Record } from "./messages.ts";

/**
 * Returns the placeholder that recovery uses instead of a damaged record. It holds the ballot and the slot numbers,
 * which the driver stores apart from the values. Returns `undefined` if the node must not start without the record.
 */
export function placeholderOf(record: Record): Record | undefined {
  switch (record.type) {
    case "accepted": {
      const { ballot, index, entries, commit } = record;
      return { type: "damaged", ballot, index, count: entries.length, commit };
    }
    case "damaged":
      return record;
    case "promised": // Without this record, the acceptor could accept in a lower ballot.
    case "base":
    case "snapshot":
      return undefined;
    default:
      return unreachable(record);
  }
}
