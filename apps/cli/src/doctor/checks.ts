/** The checks that `quorate doctor` runs on the status reports of all nodes. */

import type { NodeReport } from "@quorate/server/client";

import { ROLLED_BACK } from "../members/commands.ts";
import { wrongClocks } from "../status/clocks.ts";
import { memoryOf, type Size, usedOf } from "../status/sizes.ts";
import { otherEvms, rejectedBlocks, upgradesOf } from "../status/status.ts";
import { isFollowing, splitOf, type Survey } from "../status/survey.ts";
import { byteSize, counted, duration } from "../terminal/units.ts";
import { damage } from "./damage.ts";
import { links, resources } from "./outages.ts";
import type { Finding, Result } from "./result.ts";

export interface Diagnosis extends Result {
  readonly name: string;
}

type Reports = readonly NodeReport[];

/**
 * An election timeout should be at least this many times as long as a network round trip or a disk sync. If it is
 * shorter, we recommend a timeout with twice this factor, as etcd does.
 */
const PER_TIMEOUT = 5;
/**
 * A node needs this many bytes of memory per byte of its memory quotas, plus {@link BASE_BYTES}
 * (docs/operating/deployment.md).
 */
const PER_QUOTA = 3;
const BASE_BYTES = 512 * 2 ** 20;
/** A quota counts as nearly full once more than this fraction of it is used. */
const NEARLY_FULL = 0.8;
/** For this long after a cluster has resumed from rolled-back disks, `doctor` warns of what that means. */
const RESUMED_MS = 24 * 3_600_000;

export function diagnose(seen: Survey): readonly Diagnosis[] {
  const reports = seen.nodes.flatMap(({ report }) => report ?? []);
  const results = {
    members: members(seen, reports),
    links: links(seen),
    versions: versions(seen, reports),
    settings: settings(reports),
    clocks: clocks(seen),
    disks: disks(reports),
    resources: resources(reports),
    damage: damage(reports),
    "round trips": roundTrips(reports),
    certificates: certificates(reports),
    quotas: quotas(reports),
  };
  return Object.entries(results).map(([name, { summary, findings }]) => ({ name, summary, findings }));
}

/** The remedy for members whose cluster was replaced by a recovery or a resumption. */
const AFTER_REPLACEMENT =
  "if the new cluster is the right one, let the old members join it with empty disks. Otherwise keep their data, stop all members of both clusters, and run quorate recover on the old member whose --dry-run shows the latest entry";

function members({ nodes, groups }: Survey, reports: Reports): Result {
  const findings: Finding[] = [];
  const split = splitOf({ nodes });
  if (split !== undefined) {
    const remedy = "check the endpoints. If the cluster was founded twice, stop the newer one, and move its data away";
    findings.push({ problem: split, remedy });
  }
  for (const { name, endpoint, report, reason } of nodes) {
    if (report === undefined) {
      const remedy = isFollowing({ nodes }, name)
        ? "it runs, and follows the leader: check that its HTTP port can be reached from here"
        : `start it, with --rejoin if it has lost its disk; if it is lost for good, run quorate members remove ${name} and add a new member`;
      findings.push({ problem: `${name} at ${endpoint} does not answer: ${reason}`, remedy });
      continue;
    }
    const remedy = `read the log of ${name}`;
    if (!report.healthy) {
      const isCutOff = Object.keys(report.linkErrors ?? {}).length > 0;
      const problem = `${name} does not serve: ${report.reason}`;
      const usual = isCutOff ? "fix its connections first: see below" : remedy;
      const ofAbsent = report.absence === "clusterReplaced" ? AFTER_REPLACEMENT : "it waits for the other members";
      findings.push({ problem, remedy: report.absence === undefined ? usual : ofAbsent });
    }
    if (report.movedTo !== undefined) {
      const problem = `${name} has the address ${report.movedTo} in its settings, but another one in the log`;
      findings.push({
        problem,
        remedy: `run quorate members update ${name} --address ${report.movedTo}, or correct --cluster`,
      });
    }
    for (const [service, cause] of Object.entries(report.failures)) {
      findings.push({ problem: `${service} has failed on ${name}: ${cause}`, remedy });
    }
  }
  const stopped = groups.filter(({ quorum }) => !quorum).map(({ name }) => name);
  if (stopped.length > 0) {
    findings.push({
      problem: `no quorum for ${stopped.join(", ")}`,
      remedy: remedyForOutage({ nodes, groups }, reports),
    });
  }
  const resumedMs = Math.min(...reports.map(({ resumedAgoMs = Infinity }) => resumedAgoMs));
  if (resumedMs < RESUMED_MS) {
    const problem = `the cluster has resumed from rolled-back disks ${duration(resumedMs)} ago. ${ROLLED_BACK}`;
    const remedy =
      "the members keep their former data in the subdirectories set-aside-*. If a member has logged that fencing tokens may repeat, restart the clients, and reset the highest token wherever you compare them";
    findings.push({ problem, remedy });
  }
  const even = groups.find(({ voters }) => voters.length > 0 && voters.length % 2 === 0)?.voters.length;
  if (even !== undefined) {
    const problem = `${even} voters tolerate no more failures than ${even - 1}`;
    findings.push({ problem, remedy: "add a voter with quorate members add, or remove one" });
  }
  return { summary: `${counted(reports.length, "member")}, all healthy`, findings };
}

/** Says what to do without a quorum: found the cluster, start members, or go on from the best disk that is left. */
function remedyForOutage({ nodes, groups }: Survey, reports: Reports): string {
  if (reports.length === nodes.length && reports.every(({ clusterId }) => clusterId === "")) {
    return "if the cluster is new, run quorate init on one of its members";
  }
  const resumeSource = reports.find((report) => report.resumeSource !== undefined)?.resumeSource;
  if (resumeSource !== undefined) {
    return `most disks were rolled back: quorate resume goes on from the disk of ${resumeSource}. ${ROLLED_BACK}`;
  }
  if (reports.some(({ absence }) => absence === "clusterReplaced")) return AFTER_REPLACEMENT;
  const absent = reports.filter(({ absence }) => absence !== undefined).map(({ name }) => name);
  const faulty = reports.filter(({ groups: own }) => own.some(({ fault }) => fault !== "")).map(({ name }) => name);
  const leaveNoMajority = (names: readonly string[]): boolean =>
    groups.some(({ voters }) => {
      return voters.length > 0 && 2 * voters.filter((name) => !names.includes(name)).length <= voters.length;
    });
  const unusable = [...absent, ...faulty];
  if (!leaveNoMajority(unusable)) {
    return "start a majority of the members; if their disks are lost, see quorate recover --help";
  }
  const entries = ({ groups: own }: NodeReport): number => own.reduce((sum, { lastIndex }) => sum + lastIndex, 0);
  const [best] = reports.filter(({ name }) => !unusable.includes(name)).toSorted((a, b) => entries(b) - entries(a));
  const recover = `stop all members, and run quorate recover on ${best?.name ?? "a member that has data"}`;
  return leaveNoMajority(absent)
    ? `the disks of ${absent.join(", ")} are empty, outdated or damaged, so no majority is left. If all volumes were restored from snapshots, start every voter with --rejoin, and run quorate resume. Otherwise, or if that is refused, ${recover}`
    : `the states of ${faulty.join(", ")} are unusable: start all members, and wait; if no member sends them a state, ${recover}`;
}

function versions(seen: Survey, reports: Reports): Result {
  const mixed = differing(reports, ({ version }) => version);
  const remedy = "finish the upgrade, one member after the other: new features wait for the oldest one";
  const problems = [...(mixed === undefined ? [] : [`the release is ${mixed}`]), ...upgradesOf(seen)];
  const findings = problems.map((problem) => ({ problem, remedy }));
  for (const problem of rejectedBlocks(seen)) {
    findings.push({ problem, remedy: "its log says why: run the same release on all nodes, or remove the proposer" });
  }
  for (const problem of otherEvms(seen)) {
    findings.push({ problem, remedy: "its log names them: install the same EthereumJS packages on all nodes" });
  }
  return { summary: reports[0]?.version ?? "", findings };
}

function settings(reports: Reports): Result {
  const timeouts = differing(reports, ({ electionMs }) => String(electionMs));
  const problems = new Set(reports.flatMap(({ differences }) => differences));
  if (timeouts !== undefined) problems.add(`--election-ms is ${timeouts}`);
  const remedy = "give all members the same value, and restart them one at a time";
  const findings = Array.from(problems, (problem) => ({ problem, remedy }));
  return { summary: "the settings that affect results are the same on all members", findings };
}

function clocks(seen: Survey): Result {
  const remedy = "synchronize it, for instance with chrony; the node needs no restart";
  const findings = wrongClocks(seen).map((problem) => ({ problem, remedy }));
  const isIndependent = seen.nodes.some(({ report }) => report?.independence !== undefined);
  return { summary: isIndependent ? "not compared outside a cluster" : "within a second of each other", findings };
}

function disks(reports: Reports): Result {
  const findings = reports.flatMap(({ name, syncs, electionMs = Infinity }) => {
    // The 99th percentile of disk sync times must stay within half of the election timeout, because a leader with a
    // slower disk steps down.
    if (!syncs || Math.max(syncs.medianMs * PER_TIMEOUT, syncs.p99Ms * 2) <= electionMs) return [];
    const times = `${duration(syncs.medianMs)} (99th percentile: ${duration(syncs.p99Ms)})`;
    const longerMs = 2 * Math.max(syncs.medianMs * PER_TIMEOUT, syncs.p99Ms * 2);
    return {
      problem: `a sync on ${name} takes ${times}; the election timeout is ${electionMs} ms`,
      remedy: `give --data-dir a faster disk of its own, or ${longerTimeout(longerMs)}`,
    };
  });
  const slowest = Math.max(...reports.map(({ syncs }) => syncs?.p99Ms ?? 0));
  return { summary: `99 % of the last syncs took at most ${duration(Math.ceil(slowest))}`, findings };
}

function roundTrips(reports: Reports): Result {
  const findings: Finding[] = [];
  for (const { name, roundTripsMs = {}, electionMs = Infinity } of reports) {
    const [peer, ms] = Object.entries(roundTripsMs).toSorted(([, a], [, b]) => b - a)[0] ?? ["", 0];
    if (ms * PER_TIMEOUT <= electionMs) continue;
    findings.push({
      problem: `a round trip from ${name} to ${peer} takes ${duration(ms)}; the election timeout is ${electionMs} ms`,
      remedy: `reduce the load on the network or the CPUs, or ${longerTimeout(2 * PER_TIMEOUT * ms)}`,
    });
  }
  const all = reports.flatMap(({ roundTripsMs = {} }) => Object.values(roundTripsMs));
  const longest = `at most ${duration(Math.ceil(Math.max(...all)))}`;
  const summary = `${longest}; the election timeout is ${reports[0]?.electionMs} ms`;
  return { summary: all.length === 0 ? "none measured" : summary, findings };
}

function certificates(reports: Reports): Result {
  const all = reports.flatMap(({ name, certificates: own = [] }) => {
    return own.map((certificate) => ({ name, certificate }));
  });
  const findings = all.flatMap(({ name, certificate: { use, subject, leftMs, isNearEnd } }) => {
    if (!isNearEnd) return [];
    const end = leftMs > 0 ? `expires in ${duration(leftMs)}` : "has expired";
    return {
      problem: `the certificate "${subject}", which ${name} uses for ${use}, ${end}; connections end with it`,
      remedy: `replace the files on ${name}`,
    };
  });
  const firstMs = Math.min(...all.map(({ certificate }) => certificate.leftMs));
  return { summary: all.length === 0 ? "none in use" : `the first expires in ${duration(firstMs)}`, findings };
}

function quotas(reports: Reports): Result {
  const findings: Finding[] = [];
  const nearlyFull = new Map<string, string>();
  let summary = "";
  for (const { name, groups, counters } of reports) {
    const { memoryBytes = Infinity } = counters;
    const limited = groups.flatMap(({ name: group, size }) => (size ? [{ group, size }] : []));
    // Count only etcd. The other memory quotas are derived from the heap size, so they already scale with the
    // node's memory.
    const chosen = limited.filter(({ group }) => group === "etcd");
    const total = chosen.reduce((sum, { size }) => sum + memoryOf(size).maxBytes, 0);
    summary = `${byteSize(total)} in all, with ${byteSize(memoryBytes)} of memory`;
    const neededBytes = PER_QUOTA * total + BASE_BYTES;
    if (neededBytes > memoryBytes) {
      const parts = chosen.map(({ group, size }) => `${group} ${byteSize(memoryOf(size).maxBytes)}`);
      findings.push({
        problem: `${name} has ${byteSize(memoryBytes)} of memory, and could run out of it within its quotas: ${parts.join(", ")}`,
        remedy: `give it ${byteSize(neededBytes)}, or lower --quota-memory-bytes on all members`,
      });
    }
    for (const { group, size } of limited) {
      if (isNearlyFull(size)) nearlyFull.set(group, usedOf(size));
      else if (isNearlyFull(memoryOf(size))) nearlyFull.set(group, `${usedOf(memoryOf(size))} in memory`);
    }
  }
  for (const [group, used] of nearlyFull) {
    const remedy = "delete data (in etcd, then run quorate kv compact), or raise the quota on all members";
    findings.push({ problem: `${group} uses ${used}, and rejects writes at that quota`, remedy });
  }
  return { summary, findings };
}

function isNearlyFull({ bytes, maxBytes }: Size): boolean {
  return bytes > maxBytes * NEARLY_FULL;
}

/** Lists each node's value, as in `1 on n1, 2 on n2`. Returns undefined if all nodes have the same value. */
function differing(reports: Reports, valueOf: (report: NodeReport) => string): string | undefined {
  if (new Set(reports.map(valueOf)).size < 2) return undefined;
  return reports.map((report) => `${valueOf(report)} on ${report.name}`).join(", ");
}

function longerTimeout(ms: number): string {
  return `set --election-ms ${Math.ceil(ms / 500) * 500} on all members`;
}
