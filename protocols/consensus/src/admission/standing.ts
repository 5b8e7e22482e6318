/** Works out the parts of a {@link Standing} that decide nothing, and only describe what the rules have concluded. */

import { members } from "../membership/quorum.ts";
import { generationOf, nameOf } from "./disk-ids.ts";
import { hasHadDisk, hasLeft, idsIn } from "./rosters.ts";
import type { AdmissionConfig, Page, Report, Standing, Wait } from "./vocabulary.ts";

/** Returns those of the host's groups that have committed this disk as a member. */
export function groupsToRun(page: Page, hosted: readonly number[]): Standing["groups"] {
  const { charter, rosters, diskId, isEntered } = page;
  return rosters.flatMap(({ group, initial, configuration, index, isCertain }) => {
    if (!isEntered || !isCertain || !hosted.includes(group) || !members(configuration).includes(diskId)) return [];
    const isResumed = charter!.resumedMs !== undefined && index === 0 && initial.voters.join() === diskId;
    return { group, initial: members(initial).includes(diskId) ? initial : undefined, isResumed };
  });
}

export function isFirstDisk({ name, diskId, charter, isEntered }: Page): boolean | undefined {
  const isFirst = diskId === name || (generationOf(diskId) === 1 && !hasHadDisk(charter!, name));
  // An id that has not been entered may be drawn again by the member's next disk.
  return isEntered || (diskId !== "" && !isFirst) ? isFirst : undefined;
}

interface Situation {
  /** The host's groups. */
  readonly groups: readonly number[];
  /** The reports to which an empty disk has no objection. */
  readonly welcome: readonly Report[];
  readonly isToldToFound: boolean;
}

export function waitOf(page: Page, { founding, founders }: AdmissionConfig, situation: Situation): Wait | undefined {
  const { name, charter, view } = page;
  if (founding === "none") return undefined;
  if (charter !== undefined) {
    const started = new Set(groupsToRun(page, situation.groups).map(({ group }) => group));
    const groups = situation.groups.filter((group) => !started.has(group));
    const lost = groups.filter((group) => hasLostMajority(page, group));
    if (lost.length > 0) return { type: "lostGroups", groups: lost };
    return groups.length > 0 ? { type: "groups", groups } : undefined;
  }
  if (view.length === 0 || situation.welcome.some(({ hasServed }) => hasServed)) return { type: "addition" };
  const present = new Set(situation.welcome.filter((report) => report.view.length > 0).map((report) => report.name));
  const missing = founders.filter((each) => each !== name && !present.has(each));
  const needsInit = missing.length === 0 && founding === "init" && !situation.isToldToFound;
  return needsInit ? { type: "init" } : { type: "founders", missing };
}

/** Whether a group has lost most of its disks, which can happen unnoticed while it is switched off. */
function hasLostMajority({ rosters }: Page, id: number): boolean {
  const { voters = [] } = rosters.find(({ group }) => group === id)?.configuration ?? {};
  const others = rosters.flatMap(({ group, configuration }) => (group === id ? [] : [configuration]));
  const gone = voters.filter((voter) => {
    return hasLeft(others, nameOf(voter)) || idsIn(others, nameOf(voter)).some((listed) => listed > voter);
  });
  return gone.length > 0 && 2 * gone.length >= voters.length;
}
