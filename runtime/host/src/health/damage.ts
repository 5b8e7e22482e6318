/** What a node does at its start about records that the disk has lost. */

import { members } from "@quorate/consensus";
import type { Logger } from "@quorate/net/logging";

import { HostError } from "../errors.ts";
import type { NodeGroup } from "../group/node-group.ts";

/** Other members will resend lost entries. @throws HostError if there are none. */
export function checkDamage(records: number, groups: readonly NodeGroup[], logger: Logger): void {
  if (records > 0) {
    logger.warn(
      { records },
      "the log has damaged records; their entries are fetched from other members",
    );
  }
  for (const { name, log } of groups) {
    const entries = log.damaged?.size ?? 0;
    if (entries === 0 || members(log.configuration).length !== 1) continue;
    throw new HostError({ code: "beyondRepair", group: name, entries });
  }
}
