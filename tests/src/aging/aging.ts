/**
 * Ages a cluster: runs a steady workload on a constant amount of live data for a hundred periods, and checks that its
 * memory and its disks have stopped growing. A period is a fixed amount of work, so the speed of the machine does not
 * change what is compared.
 *
 * The first leader is never restarted, because a restart would hide a leak in its memory. Of the other two members, one
 * is killed and restarted, and the other one gets new disks.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";

import { type Cluster, type ClusterOptions, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { usedBytes } from "@quorate/testkit/memory";
import { until } from "@quorate/testkit/wait";

export interface Workload {
  /** Does a fifth of a period's work. `count` is the number of earlier steps. */
  readonly step: (count: number) => Promise<unknown>;
  readonly close?: () => unknown;
}

export interface Subject extends ClusterOptions {
  /** Writes the live data. `veteran` is the member that runs all the time. */
  readonly begin: (cluster: Cluster, veteran: NodeName) => Promise<Workload>;
  /**
   * Called after each step of the workload, before the disks are measured. A service that deletes old data in the
   * background should wait for that here, so that its disk's size does not depend on how busy the machine is.
   */
  readonly afterStep?: (cluster: Cluster) => Promise<void>;
  /** Whether the disks are exempt from the comparison, as those of a blockchain are. */
  readonly isDiskExempt?: boolean;
  /**
   * Whether the workload uses none of our clients. This process then holds nothing but the servers' logs, which grow.
   */
  readonly hasNoClient?: boolean;
}

export const STEPS = 5;
const PERIODS = 100;
/** The periods that are compared are the second ten and the last ten, counted from 0. */
const [EARLY, LATE] = [1, 9];
const RESTARTS = new Set([5, 15, 55, 95]);
/** A member keeps two old copies of its data, so the second ten periods must already have the third replacement. */
const REPLACEMENTS = new Set([3, 7, 17, 57, 97]);
/** The short log makes checkpoints frequent, and the long election timeout keeps the leader on a busy machine. */
const FLAGS = ["--checkpoint-bytes", "65536", "--election-ms", "2000"];

/**
 * A node reuses its buffers for messages and records, and each keeps the size of its largest burst. That burst depends
 * on timing, so this much growth of the byte arrays does not count. The heap has no such allowance.
 */
const BURST_BYTES = 6 << 20;
/** An Ethereum node with a new disk is healthy only once it has executed the recent blocks, which are heavy here. */
const CATCH_UP_MS = 180_000;

type Peaks = Map<string, number>;

export function age(t: TestContext, subject: Subject): Promise<void> {
  return withCluster(
    {
      ...subject,
      flags: [...FLAGS, ...(subject.isIndependent === true ? [] : ["--rejoin"]), ...(subject.flags ?? [])],
      hasMemoryProbes: true,
    },
    async (cluster) => {
      const veteran = cluster.isIndependent ? "n1" : await cluster.leader();
      const [restarted, replaced] = cluster.others(veteran);
      const workload = await subject.begin(cluster, veteran);
      const [early, late]: readonly [Peaks, Peaks] = [new Map(), new Map()];
      let earlyArrays = 0;
      try {
        for (let period = 0; period < PERIODS; period++) {
          if (RESTARTS.has(period)) await cluster.kill(restarted!).then(() => cluster.start(restarted!));
          if (REPLACEMENTS.has(period)) await replaceDisk(cluster, replaced!, period);
          const peaks = { [EARLY]: early, [LATE]: late }[Math.floor(period / 10)];
          for (let step = 0; step < STEPS; step++) {
            await workload.step(period * STEPS + step);
            await subject.afterStep?.(cluster);
            if (peaks === undefined || subject.isDiskExempt === true) continue;
            for (const name of cluster.names)
              note(peaks, `the disk of ${name}`, await diskBytes(cluster.dataDir(name)));
          }
          if (peaks === undefined) continue;
          const { total, arrays } = await cluster.usedBytes(veteran);
          if (peaks === early) earlyArrays = Math.max(earlyArrays, arrays);
          const burstBytes = Math.min(Math.max(0, arrays - earlyArrays), BURST_BYTES);
          note(peaks, `the memory of ${veteran}`, total - burstBytes);
          if (subject.hasNoClient !== true) note(peaks, "the memory of the client", usedBytes());
        }
      } finally {
        await workload.close?.();
      }
      compare(t, early, late);
    },
  );
}

function note(peaks: Peaks, what: string, bytes: number): void {
  peaks.set(what, Math.max(peaks.get(what) ?? 0, bytes));
}

function compare(t: TestContext, early: Peaks, late: Peaks): void {
  const grown: string[] = [];
  for (const [what, before] of early) {
    const after = late.get(what)!;
    const text = `${what} went from ${before >> 10} KiB to ${after >> 10} KiB`;
    t.diagnostic(text);
    if (after > 1.1 * before) grown.push(text);
  }
  assert.deepEqual(grown, []);
}

/**
 * Lets a member rejoin with an empty data directory. Its former data is set aside, as the node does with rejected data.
 */
async function replaceDisk(cluster: Cluster, name: NodeName, period: number): Promise<void> {
  await cluster.kill(name);
  const dataDir = cluster.dataDir(name);
  const aside = path.join(dataDir, `set-aside-${period}`);
  const files = fs.readdirSync(dataDir).filter((file) => !isSetAside(file));
  fs.mkdirSync(aside);
  for (const file of files) fs.renameSync(path.join(dataDir, file), path.join(aside, file));
  fs.copyFileSync(path.join(aside, "FORMAT"), path.join(dataDir, "FORMAT"));
  cluster.launch(name);
  await cluster.process(name).until(`${name} serves`, async () => (await cluster.status(name)).healthy, CATCH_UP_MS);
  if (cluster.isIndependent) return fs.rmSync(aside, { recursive: true });
  await cluster.takesPart(name, "voters");
  await until(`${name} keeps only two old copies`, () => fs.readdirSync(dataDir).filter(isSetAside).length <= 2);
}

function isSetAside(file: string): boolean {
  return file.startsWith("set-aside-");
}

/**
 * Returns the size of a directory's files. It waits while a checkpoint is replacing another one, because it would
 * depend on timing whether a measurement sees both.
 */
async function diskBytes(directory: string): Promise<number> {
  const { bytes } = await until(`the checkpoints in ${directory} are at rest`, () => {
    const files = fs.readdirSync(directory, { recursive: true, encoding: "utf8" });
    const groups = files.flatMap((file) => /^wal.checkpoint-(\d+)-/.exec(file)?.[1] ?? []);
    if (new Set(groups).size < groups.length) return undefined;
    const stats = files.map((file) => fs.statSync(path.join(directory, file))).filter((each) => each.isFile());
    return { bytes: stats.reduce((sum, { size }) => sum + size, 0) };
  });
  return bytes;
}
