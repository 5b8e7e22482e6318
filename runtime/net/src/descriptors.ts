/**
 * Limits how many file descriptors connections may use. A node without a free descriptor cannot open its next log file
 * and must stop, so some are reserved for files. The system's limit applies to the whole process, so all ports share
 * one budget.
 */

import { readFileSync } from "node:fs";

import { SharedBudget } from "./shared-budget.ts";

/** Descriptors that are reserved for the log, checkpoints, outgoing connections and libraries. */
const RESERVE = 128;
/**
 * Limits how much of the file descriptor budget a single port can take. `SharedBudget` turns this value, 4, into four
 * fifths.
 */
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

/**
 * Sets aside a quarter of the free descriptors for another thread's ports, and returns their number. Give them back
 * when that thread has exited.
 */
export function lendDescriptors(): number {
  const own = connectionDescriptors();
  const count = (own.total - own.used) >> 2;
  own.charge(count);
  return count;
}

/**
 * Sets a worker thread's budget to the descriptors from {@link lendDescriptors}. Call this before the thread opens its
 * ports.
 */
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
    // On systems other than Linux, use Node's diagnostic report, which takes about 50 ms.
    const report = process.report.getReport() as { userLimits?: { open_files?: { soft: string } } };
    return toLimit(report.userLimits?.open_files?.soft);
  }
}

/** "unlimited" and unknown limits count as a million. */
function toLimit(text: string | undefined): number {
  const limit = Number(text);
  return Number.isNaN(limit) ? 1 << 20 : limit;
}
