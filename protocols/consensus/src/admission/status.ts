/**
 * Works out the parts of an {@link AdmissionStatus} that follow directly from the persistent state: the groups that may
 * run, and what the node waits for.
 */

import { members } from "../membership/quorum.ts";
import { generationOf, nameOf } from "./disk-ids.ts";
import { continuationOf } from "./founding.ts";
import { hasHadDisk, hasLeft, idsIn } from "./memberships.ts";
import type { AdmissionConfig, PersistentState, Report, AdmissionStatus, Wait } from "./vocabulary.ts";

/** Returns those of the host's groups that have committed this disk as a member. */
export function groupsToRun(state: PersistentState, hosted: readonly number[]): AdmissionStatus["groups"] {
  const { cluster, memberships, diskId, isAdmitted } = state;
  return memberships.flatMap(({ group, initial, configuration, index, isAgreed }) => {
    if (!isAdmitted || !isAgreed || !hosted.includes(group) || !members(configuration).includes(diskId)) return [];
    const isResumed = cluster!.resumedMs !== undefined && index === 0 && initial.voters.join() === diskId;
    const continuation = continuationOf(cluster!, isResumed);
    return { group, initial: members(initial).includes(diskId) ? initial : undefined, isResumed, continuation };
  });
}

export function isFirstDisk({ name, diskId, cluster, isAdmitted }: PersistentState): boolean | undefined {
  const isFirst = diskId === name || (generationOf(diskId) === 1 && !hasHadDisk(cluster!, name));
  // An id that has not been admitted may be drawn again by the member's next disk.
  return isAdmitted || (diskId !== "" && !isFirst) ? isFirst : undefined;
}

interface Situation {
  /** The host's groups. */
  readonly groups: readonly number[];
  /** The reports in which an empty disk finds no mismatch. */
  readonly compatible: readonly Report[];
  readonly isToldToFound: boolean;
}

export function waitOf(
  state: PersistentState,
  { founding, founders }: AdmissionConfig,
  situation: Situation,
): Wait | undefined {
  const { name, cluster, view } = state;
  if (founding === "none") return undefined;
  if (cluster !== undefined) {
    const started = new Set(groupsToRun(state, situation.groups).map(({ group }) => group));
    const groups = situation.groups.filter((group) => !started.has(group));
    const lost = groups.filter((group) => hasLostMajority(state, group));
    if (lost.length > 0) return { type: "lostGroups", groups: lost };
    return groups.length > 0 ? { type: "groups", groups } : undefined;
  }
  if (view.length === 0 || situation.compatible.some(({ hasServed }) => hasServed)) return { type: "addition" };
  const present = new Set(situation.compatible.filter((report) => report.view.length > 0).map((report) => report.name));
  const missing = founders.filter((each) => each !== name && !present.has(each));
  const needsInit = missing.length === 0 && founding === "init" && !situation.isToldToFound;
  return needsInit ? { type: "init" } : { type: "founders", missing };
}

/** Whether a group has lost at least half of its voters' disks, which can happen unnoticed while it is switched off. */
function hasLostMajority({ memberships }: PersistentState, id: number): boolean {
  const { voters = [] } = memberships.find(({ group }) => group === id)?.configuration ?? {};
  const others = memberships.flatMap(({ group, configuration }) => (group === id ? [] : [configuration]));
  const gone = voters.filter((voter) => {
    return hasLeft(others, nameOf(voter)) || idsIn(others, nameOf(voter)).some((listed) => listed > voter);
  });
  return gone.length > 0 && 2 * gone.length >= voters.length;
}
