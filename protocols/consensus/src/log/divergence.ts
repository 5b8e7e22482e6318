/**
 * Reports a leader that contradicts a follower's committed entries. That cannot happen while the members keep their
 * disks. It does happen when disks that were restored from earlier snapshots elect a leader before a member with a
 * later snapshot is up.
 */

import { MalformedInput } from "@quorate/kernel";

/**
 * The follower rejects such a message like any other that no correct node sends, and its disk then abstains
 * (admission-A5).
 */
export class Divergence extends MalformedInput {}

/** @throws Divergence unless the leader agrees with the committed entries. */
export function demandAgreement(agrees: boolean, claim: string): void {
  if (!agrees) throw new Divergence(claim);
}
