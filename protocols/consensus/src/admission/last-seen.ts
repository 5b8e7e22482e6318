/** Keeps the last seen position of each other member's disk, and compares the disks with it (admission-A5). */

import { hasLostData } from "./disk-progress.ts";
import type { Knowledge, Report, LastSeen } from "./vocabulary.ts";

/** Whether the disk of `subject` lacks something that `reporter` has seen on it. */
export function isOutdated(subject: Knowledge, reporter: Knowledge): boolean {
  const seen = reporter.lastSeen.find(({ diskId }) => diskId === subject.diskId);
  return seen !== undefined && hasLostData(subject, seen.progress);
}

/**
 * Whether the history has forked: the disk of `subject` was rolled back, and has had a leader since. That can happen if
 * a majority is rolled back while `reporter` is down. Each of the two then holds writes that the other lacks.
 */
export function hasForked(subject: Knowledge, reporter: Knowledge): boolean {
  const seen = reporter.lastSeen.find(({ diskId }) => diskId === subject.diskId);
  return seen !== undefined && hasLostData(subject, seen.progress) && subject.leaderRunMs > seen.progress.startedMs;
}

/** Records the start of a disk that a report comes from, unless that start is known. */
export function withStart(lastSeen: readonly LastSeen[], { diskId, disk }: Report): readonly LastSeen[] {
  if (lastSeen.some((each) => each.diskId === diskId && each.progress.run === disk.run)) return lastSeen;
  return [...lastSeen.filter((each) => each.diskId !== diskId), { diskId, progress: disk }];
}

/** Records that the run that a report comes from has written its log up to `position`. */
export function withPosition(lastSeen: readonly LastSeen[], report: Report, position: number): readonly LastSeen[] {
  return lastSeen.map((each) => {
    const { diskId, progress } = each;
    const isLater = diskId === report.diskId && progress.run === report.run && position > progress.position;
    return isLater ? { diskId, progress: { ...progress, position } } : each;
  });
}
