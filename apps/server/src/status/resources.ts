/**
 * Watches the free space on the node's disk and its use of memory. Running out of either stops the node without notice,
 * so the log, the status and the metrics report a shortage while the operator can still act.
 */

import fs from "node:fs";
import path from "node:path";

import type { Node } from "@quorate/host";
import { memoryBytes } from "@quorate/net";
import { SampledMetrics } from "@quorate/net/metrics";
import type { StateSize } from "@quorate/service";

import type { ResourceReport } from "./report-schema.ts";

const MIB = 2 ** 20;
/** Free space that the write-ahead log needs, whatever the size of the state (docs/operating/sizing.md). */
const BASE_BYTES = 512 * MIB;
/** A node needs four times its state's size on disk, so three more copies must fit into the free space. */
const SPARE_COPIES = 3;
/** A node counts as short of memory when it uses more than this share of its limit. */
const MEMORY_SHARE = 0.85;
/** How often a continuing shortage is logged again. */
const REPEAT_MS = 600_000;

export class Resources {
  private readonly node: Pick<Node, "logger">;
  private readonly dataDir: string;
  private readonly sizes: () => Iterable<StateSize>;
  /** Free disk space. Undefined before the first measurement, and on file systems that do not report it. */
  private freeBytes: number | undefined;
  private isMeasuring = false;
  /** When each shortage was last logged, as a `performance.now` time. */
  private readonly warnedAt = new Map<string, number>();

  /** @param sizes - Returns the size of each group's state. */
  constructor(node: Pick<Node, "logger" | "metrics">, dataDir: string, sizes: Resources["sizes"]) {
    this.node = node;
    this.dataDir = dataDir;
    this.sizes = sizes;
    const sampled = new SampledMetrics(node.metrics.registry);
    const gauge = (name: string, help: string, read: () => number | undefined): void => {
      sampled.gauge(`quorate_${name}_bytes`, help, (report) => {
        const bytes = read();
        if (bytes !== undefined) report(bytes);
      });
    };
    gauge("disk_free", "Free space on the disk of the data directory.", () => this.freeBytes);
    gauge("disk_needed", "Free space that the present state needs.", () => this.neededBytes);
    gauge("memory_used", "Memory of the process that the system cannot reclaim.", usedMemoryBytes);
    gauge("memory_limit", "Memory of the container, or else of the machine.", memoryBytes);
  }

  report(): ResourceReport {
    const { freeBytes, neededBytes } = this;
    const [usedBytes, limitBytes] = [usedMemoryBytes(), memoryBytes()];
    const report: { disk?: string; memory?: string } = {};
    if (freeBytes !== undefined && freeBytes < neededBytes) {
      report.disk = `only ${mib(freeBytes)} free on its disk, but needs ${mib(neededBytes)} for its log, checkpoints and a second copy of its state`;
    }
    if (usedBytes > limitBytes * MEMORY_SHARE) {
      report.memory = `only ${mib(Math.max(0, limitBytes - usedBytes))} left of its ${mib(limitBytes)} of memory`;
    }
    return { diskFreeBytes: freeBytes, shortages: report };
  }

  /**
   * Measures the disk and logs shortages. It never rejects, and does nothing while an earlier call waits for the disk.
   */
  async check(): Promise<void> {
    if (this.isMeasuring) return;
    this.isMeasuring = true;
    // The write-ahead log may be a link to another disk. The node stops when either disk is full, so report the one
    // with less free space.
    const places = [this.dataDir, path.join(this.dataDir, "wal")];
    const free = (await Promise.all(places.map(freeBytesAt))).filter((bytes) => bytes !== undefined);
    this.isMeasuring = false;
    this.freeBytes = free.length > 0 ? Math.min(...free) : undefined;
    const { disk, memory } = this.report().shortages;
    this.warn("disk", disk, "enlarge the disk, because the node stops when it is full");
    this.warn("memory", memory, "raise the limit or delete data, before the system kills the node");
  }

  /**
   * The free disk space that the node needs. A `defrag` or a snapshot writes a second copy of the file that stores
   * large values. That file can be much larger than the live state, so its size is taken into account too.
   */
  private get neededBytes(): number {
    let needed = BASE_BYTES;
    for (const { bytes, fileBytes = 0 } of this.sizes()) {
      needed += Math.max(SPARE_COPIES * bytes, fileBytes);
    }
    return needed;
  }

  private warn(resource: string, shortage: string | undefined, remedy: string): void {
    const now = performance.now();
    if (shortage === undefined || now - (this.warnedAt.get(resource) ?? -REPEAT_MS) < REPEAT_MS) return;
    this.warnedAt.set(resource, now);
    this.node.logger.warn({ resource }, `this node has ${shortage}: ${remedy}`);
  }
}

async function freeBytesAt(place: string): Promise<number | undefined> {
  const found = await fs.promises.statfs(place).catch(() => undefined);
  // Some virtual file systems report no blocks at all.
  return found && found.blocks > 0 ? found.bavail * found.bsize : undefined;
}

/**
 * Returns how much of the process's memory the operating system cannot reclaim. The resident size would overstate this,
 * because it includes cached file pages, which the system frees on demand.
 */
function usedMemoryBytes(): number {
  try {
    const [, kilobytes] = /^RssAnon:\s+(\d+)/m.exec(fs.readFileSync("/proc/self/status", "utf8")) ?? [];
    if (kilobytes !== undefined) return Number(kilobytes) * 1024;
  } catch {
    // Only Linux has this file. Other systems use the estimate below.
  }
  const { heapTotal, external } = process.memoryUsage();
  return heapTotal + external;
}

function mib(bytes: number): string {
  return `${Math.round(bytes / MIB)} MiB`;
}
