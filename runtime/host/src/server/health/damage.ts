/** Decides at a start whether the damage on the disk can be repaired, and what else helps. */

import { members } from "@quorate/consensus";
import type { Logger } from "@quorate/net/logging";
import { StorageError, type Wal } from "@quorate/storage";

import { HostError, REJOIN } from "../../core/errors.ts";
import type { NodeGroup } from "../../core/group/node-group.ts";
import { isMarkedFounder } from "../members/marker-files.ts";
import { ADMISSION_FILES, readAdmissionState } from "../members/admission-file.ts";

/** Damage after which a disk can never vote again. */
export interface Damage {
  /** Whether the log cannot be read, or admission's persistent state, which says under which id the log has voted. */
  readonly type: "log" | "admissionFiles";
  readonly finding: string;
  /** Whether the disk knows of other members, which may have the data. */
  readonly hasOthers: boolean;
}

const NO_OTHERS = "No other member has the data: restore a backup";

const DAMAGE: ReadonlySet<StorageError["code"]> = new Set([
  "corruptCheckpoint",
  "missingCheckpoint",
  "corruptRecord",
  "missingSegment",
]);

/**
 * Describes the damage that has kept the write-ahead log from opening.
 * @throws the same error if it has another cause.
 */
export function damageOfLog(error: unknown, dataDir: string): Damage {
  if (!(error instanceof StorageError) || !DAMAGE.has(error.code)) throw error;
  return { type: "log", finding: error.message, hasOthers: (readAdmissionState(dataDir)?.lastSeen.length ?? 0) > 0 };
}

/**
 * For a directory whose log has records, describes the loss of its persistent state. A restored directory has none yet.
 */
export function damageOfAdmissionFiles(dataDir: string, groups: readonly NodeGroup[]): Damage | undefined {
  if (readAdmissionState(dataDir) !== undefined || isMarkedFounder(dataDir)) return undefined;
  const finding = `${ADMISSION_FILES.join(" and ")} in ${dataDir}, which say what disk this is, are both missing or damaged`;
  return {
    type: "admissionFiles",
    finding,
    hasOthers: groups.some(({ log }) => members(log.configuration).length > 1),
  };
}

/**
 * Checks that a member with a damaged disk can wait to rejoin its cluster.
 * @throws HostError, which says what helps instead.
 */
export function checkRejoin(
  { type, finding, hasOthers }: Damage,
  mayRejoin: boolean,
  isIndependent: boolean = false,
): void {
  if (hasOthers && mayRejoin) return;
  const inCluster = type === "admissionFiles" ? "The data is intact: run quorate recover" : NO_OTHERS;
  const alone = isIndependent
    ? "Start the node on an empty directory, and it fetches the data from its peers"
    : inCluster;
  throw new HostError({ code: "unusableData", reason: `${finding}. ${hasOthers ? REJOIN : alone}` });
}

/**
 * Warns about damaged records and checkpoints, whose content other members will resend.
 * @throws HostError if a damaged group has no other member.
 */
export function checkDamage(wal: Wal, groups: readonly NodeGroup[], logger: Logger): void {
  const { damagedCheckpoints: paths, statistics } = wal;
  const records = statistics.recordsLost;
  if (records > 0) {
    logger.warn({ records }, "the log has damaged records; their entries are fetched from other members");
  }
  for (const { name, log, hasLostState } of groups) {
    if (members(log.configuration).length !== 1) continue;
    if (hasLostState) {
      const reason = `the state of ${name} is damaged in ${paths.join(" or ") || "the log"}. ${NO_OTHERS}`;
      throw new HostError({ code: "unusableData", reason });
    }
    const entries = log.damaged?.size ?? 0;
    if (entries > 0) throw new HostError({ code: "beyondRepair", group: name, entries });
  }
  for (const path of paths) logger.warn({ path }, `${path} is damaged; the votes and the log were read from its spare`);
}
