/** Keeps the states in which a member has seen the other members' disks, and compares disks with them (admission-A5). */

import { hasLostData } from "./disk-state.ts";
import type { Knowledge, Report, Sighting } from "./vocabulary.ts";

/** Whether the disk of `subject` lacks something that `witness` has seen on it. */
export function isOutdated(subject: Knowledge, witness: Knowledge): boolean {
  const sighting = witness.sightings.find(({ diskId }) => diskId === subject.diskId);
  return sighting !== undefined && hasLostData(subject, sighting.state);
}

/**
 * Whether an outdated disk has been at work since it was put back, as a majority of them can be until a witness returns. It then
 * holds writes that the witness lacks, and the reverse. A disk that was merely rolled back has no run after the one that the witness saw.
 */
export function hasForked(subject: Knowledge, witness: Knowledge): boolean {
  const sighting = witness.sightings.find(({ diskId }) => diskId === subject.diskId);
  return sighting !== undefined && hasLostData(subject, sighting.state) && subject.ledRunMs > sighting.state.startedMs;
}

/** Records the start of a disk that a report comes from, unless that start is known. */
export function withSighting(sightings: readonly Sighting[], { diskId, disk }: Report): readonly Sighting[] {
  if (sightings.some((each) => each.diskId === diskId && each.state.start === disk.start)) return sightings;
  return [...sightings.filter((each) => each.diskId !== diskId), { diskId, state: disk }];
}

/** Records that the run that a report comes from has written its log up to `position`. */
export function withPosition(sightings: readonly Sighting[], report: Report, position: number): readonly Sighting[] {
  return sightings.map((each) => {
    const { diskId, state } = each;
    const isLater = diskId === report.diskId && state.start === report.run && position > state.position;
    return isLater ? { diskId, state: { ...state, position } } : each;
  });
}
