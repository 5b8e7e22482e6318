/**
 * File descriptors for connections. A node without free descriptors cannot open the next file of
 * its log and must stop, so a reserve is kept for files. The limit applies to the process, so all
 * its ports share one budget.
 */

import { readFileSync } from "node:fs";

import { SharedBudget } from "./shared-budget.ts";

/** For the log, checkpoints, outgoing connections and libraries. */
const RESERVE = 128;
/** A single busy port can use four fifths of the budget. */
const SHARE = 4;

let budget: SharedBudget | undefined;
let limit: number | undefined;

export function connectionDescriptors(): SharedBudget {
  if (budget === undefined) {
    const files = openFilesLimit();
    budget = new SharedBudget(Math.max(files - RESERVE, files >> 1), SHARE);
  }
  return budget;
}

/** Sets aside a quarter of the free descriptors for the ports of another thread. Give them back when it has ended. */
export function lendDescriptors(): number {
  const own = connectionDescriptors();
  const count = (own.total - own.used) >> 2;
  own.charge(count);
  return count;
}

/** In that thread, before its ports open. */
export function useLentDescriptors(count: number): void {
  budget = new SharedBudget(count, SHARE);
}

/** How many files and sockets this process may have open. */
export function openFilesLimit(): number {
  limit ??= readLimit();
  return limit;
}

function readLimit(): number {
  try {
    const limits = readFileSync("/proc/self/limits", "utf8");
    return toLimit(/^Max open files\s+(\w+)/m.exec(limits)?.[1]);
  } catch {
    // Other systems than Linux. The report takes about 50 ms.
    const report = process.report.getReport() as { userLimits?: { open_files?: { soft: string } } };
    return toLimit(report.userLimits?.open_files?.soft);
  }
}

/** "unlimited" and unknown limits count as a million. */
function toLimit(text: string | undefined): number {
  const limit = Number(text);
  return Number.isNaN(limit) ? 1 << 20 : limit;
}
