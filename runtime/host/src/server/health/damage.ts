/** Checks at startup whether the records that the disk has lost can be repaired. */

import { members } from "@quorate/consensus";
import type { Logger } from "@quorate/net/logging";

import { HostError } from "../../core/errors.ts";
import type { NodeGroup } from "../../core/group/node-group.ts";

/**
 * Warns about damaged records, whose entries other members will resend.
 * @throws HostError if a damaged group has no other member.
 */
export function checkDamage(records: number, groups: readonly NodeGroup[], logger: Logger): void {
  if (records > 0) {
    logger.warn({ records }, "the log has damaged records; their entries are fetched from other members");
  }
  for (const { name, log } of groups) {
    const entries = log.damaged?.size ?? 0;
    if (entries === 0 || members(log.configuration).length !== 1) continue;
    throw new HostError({ code: "beyondRepair", group: name, entries });
  }
}
