/** `quorate status`: the nodes, and whether each service can commit. */

import { pause } from "@quorate/calls";
import { STALLED_SECONDS } from "@quorate/ethereum/service";
import type { GroupReport, NodeReport } from "@quorate/server/client";
import { HTTP, reasonOf } from "@quorate/server/settings";

import { type ClusterFlags, type Endpoints, endpointsOf } from "../cluster/endpoints.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { type Cell, type Column, table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { counted, duration, timeOfDay } from "../terminal/units.ts";
import { wrongClocks } from "./clocks.ts";
import { brokenLinks, describeLink } from "./links.ts";
import { sizeLines } from "./sizes.ts";
import { isFollowing, type GroupSurvey, splitOf, type Survey, survey } from "./survey.ts";

export interface StatusFlags extends ClusterFlags {
  readonly watch?: boolean;
}

const DISARM = "an alarm that a client has raised ends with etcdctl alarm disarm";
const REMEDIES: Readonly<Record<string, string>> = {
  NOSPACE: `delete keys that are not needed, then run quorate kv compact; ${DISARM}`,
};

const WATCH_MS = 1000;
const CLEAR = "\u001B[H\u001B[2J";

/** @throws CliError if no node answers. */
export async function status(flags: StatusFlags, terminal: Terminal): Promise<ExitStatus> {
  const endpoints = endpointsOf(flags, HTTP);
  if (flags.watch === true) return watch(endpoints, flags.json === true, terminal);
  const seen = await survey(endpoints);
  terminal.write(flags.json === true ? statusJson(seen) : statusText(seen, terminal.paint));
  return works(seen) ? EXIT.fine : EXIT.failed;
}

async function watch(endpoints: Endpoints, json: boolean, terminal: Terminal): Promise<ExitStatus> {
  const stop = new AbortController();
  const onSignal = (): void => stop.abort();
  process.once("SIGINT", onSignal);
  process.once("SIGTERM", onSignal);
  while (!stop.signal.aborted) {
    const screen = await frame(endpoints, json, terminal);
    // Clear the screen only once the next frame is ready, to avoid flickering.
    terminal.write(terminal.interactive && !json ? CLEAR + screen : screen);
    await pause(WATCH_MS, { signal: stop.signal });
  }
  return EXIT.fine;
}

async function frame(endpoints: Endpoints, json: boolean, { paint }: Terminal): Promise<string> {
  try {
    const seen = await survey(endpoints);
    if (json) return statusJson(seen);
    return `${paint("dim", timeOfDay(new Date()))}\n${statusText(seen, paint)}\n`;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return json ? `${JSON.stringify({ error: reasonOf(error) })}\n` : `${reasonOf(error)}\n`;
  }
}

interface Chain {
  readonly height: number;
  /** The age of the newest block in seconds. */
  readonly age: number;
  /** For how many seconds the next block has been due. An idle chain can have an old block without being late. */
  readonly overdue: number;
  /**
   * Whether all nodes are unhealthy although their consensus groups report no problem. The Ethereum chain must then be
   * the cause.
   */
  readonly isUnserved: boolean;
}

/**
 * Returns the blockchain's height and age according to the node with the newest block, or undefined if there is no
 * chain.
 */
function chainOf({ nodes }: Survey): Chain | undefined {
  const chains = nodes.flatMap(({ report }) => {
    const stats = report?.stats["ethereum"];
    return stats === undefined ? [] : [stats];
  });
  if (chains.length === 0) return undefined;
  return {
    height: Math.max(...chains.map((stats) => stats["height"] ?? 0)),
    // A development chain does not produce blocks regularly, so it reports no age.
    age: Math.min(...chains.map((stats) => stats["secondsSinceBlock"] ?? 0)),
    overdue: Math.min(...chains.map((stats) => stats["secondsOverdue"] ?? 0)),
    isUnserved: nodes.every(
      ({ report }) =>
        report === undefined || (!report.healthy && report.groups.every(({ reason }) => reason !== report.reason)),
    ),
  };
}

/** The alarms of a group, each with the nodes that report it. */
function alarmsOf({ nodes }: Survey, group: string): ReadonlyMap<string, readonly string[]> {
  const raised = new Map<string, string[]>();
  for (const { name, report } of nodes) {
    const alarms = report?.groups.find((each) => each.name === group)?.alarms ?? [];
    for (const alarm of alarms) raised.getOrInsert(alarm, []).push(name);
  }
  return raised;
}

/** One line for each snapshot that a node is receiving. */
function snapshotsOf({ nodes }: Survey): readonly string[] {
  return nodes.flatMap(({ name, report }) =>
    (report?.groups ?? []).flatMap(({ name: group, receivedBytes }) => {
      if (receivedBytes === undefined) return [];
      return `${name} has received ${Math.floor(receivedBytes / 2 ** 20)} MiB of the state of ${group}`;
    }),
  );
}

/** One line for each node that is about to run out of disk space or memory. */
function shortagesOf({ nodes }: Survey): readonly string[] {
  return nodes.flatMap(({ name, report }) => {
    const shortages = Object.values(report?.resources?.shortages ?? {});
    return shortages.map((shortage) => `${name} has ${shortage}`);
  });
}

/** One line for each service that has failed on a node. */
function failuresOf({ nodes }: Survey): readonly string[] {
  return nodes.flatMap(({ name, report }) => {
    const failures = Object.entries(report?.failures ?? {});
    return failures.map(([service, reason]) => `${service} has failed on ${name}: ${reason}`);
  });
}

/**
 * Whether the cluster is healthy: there is only one, every group can commit and has no alarm, no service has failed,
 * and the blockchain keeps producing blocks. If there are no groups, every node must be healthy instead.
 */
export function works(seen: Survey): boolean {
  const { groups, nodes } = seen;
  if (failuresOf(seen).length > 0 || splitOf(seen) !== undefined) return false;
  const chain = chainOf(seen);
  if (chain !== undefined && (chain.isUnserved || chain.overdue > STALLED_SECONDS)) return false;
  if (groups.length === 0) return nodes.every(({ report }) => report?.healthy === true);
  return groups.every(({ name, quorum }) => quorum && alarmsOf(seen, name).size === 0);
}

function statusJson(seen: Survey): string {
  const nodes = seen.nodes.map(({ name, endpoint, report, reason }) => ({
    name,
    endpoint,
    healthy: report?.healthy ?? false,
    ...report,
    ...(report === undefined ? { reason } : {}),
  }));
  return `${JSON.stringify({ works: works(seen), groups: seen.groups, nodes })}\n`;
}

export function statusText(seen: Survey, paint: Terminal["paint"]): string {
  const several = seen.groups.length > 1;
  const columns: readonly Column[] = [
    { title: "NODE" },
    { title: "PID", align: "right" },
    { title: "HEALTH" },
    ...(several ? [{ title: "SERVICE" }] : []),
    { title: "ENGINE" },
    { title: "ROLE" },
    { title: "TERM", align: "right" },
    { title: "COMMIT", align: "right" },
    { title: "APPLIED", align: "right" },
    { title: "LAG", align: "right" },
    { title: "UPTIME", align: "right" },
    { title: "VERSION" },
  ];
  const rows = seen.nodes.flatMap((node): (readonly Cell[])[] => {
    const { name, report } = node;
    if (report === undefined) {
      return [[name, "-", isFollowing(seen, name) ? "follower, no status" : { text: "unreachable", colour: "red" }]];
    }
    const groups = report.groups.length === 0 ? [undefined] : report.groups;
    return groups.map((group) => {
      const service = several ? [group?.name ?? "-"] : [];
      const numbers =
        group === undefined ? Array.from({ length: 6 }, () => "-") : stats(group, commitOf(seen, group.name));
      return [name, String(report.pid), healthOf(report, group)].concat(
        service,
        numbers,
        duration(report.uptimeMs),
        report.version,
      );
    });
  });
  const silent = seen.nodes.flatMap(({ name, endpoint, reason }) =>
    reason === undefined ? [] : [`${name} at ${endpoint}: ${reason}`],
  );
  const split = splitOf(seen);
  const summaries =
    split === undefined
      ? seen.groups.map((group) => summary(group, alarmsOf(seen, group.name), paint))
      : [paint("red", split)];
  summaries.push(...sizeLines(seen), ...snapshotsOf(seen));
  const chain = chainOf(seen);
  if (chain !== undefined) summaries.push(chainSummary(chain, paint), ...validatorLinks(seen, paint));
  const differences = [...new Set(seen.nodes.flatMap(({ report }) => report?.differences ?? []))];
  summaries.push(
    ...[...differences, ...upgradesOf(seen), ...rejectedBlocks(seen), ...otherEvms(seen), ...wrongClocks(seen)].map(
      (line) => paint("yellow", line),
    ),
  );
  const warnings = [...brokenLinks(seen).map(describeLink), ...shortagesOf(seen)];
  warnings.push(...newChainNodes(seen));
  summaries.push(...warnings.map((line) => paint("yellow", line)));
  summaries.push(...failuresOf(seen).map((line) => paint("red", line)));
  return `${table(columns, rows, paint)}\n${[...silent, ...summaries].join("\n")}\n`;
}

/**
 * Returns a line for each group with an unfinished upgrade, where only some members support a newer cluster version.
 */
export function upgradesOf({ groups, nodes }: Survey): readonly string[] {
  return groups.flatMap(({ name }) => {
    const views = nodes.map(({ report }) => report?.groups.find((each) => each.name === name));
    const version = Math.max(...views.map((view) => view?.version ?? 0));
    const behind = nodes.filter((_, i) => (views[i]?.supportedVersion ?? 0) <= version);
    if (behind.length === 0 || behind.length === nodes.length) return [];
    const names = behind.map((node) => node.name).join(", ");
    return `${name} has cluster version ${version}; the next waits for an upgrade of ${names}`;
  });
}

/** Returns a line for each node that has rejected blocks because its execution result differed from the proposer's. */
export function rejectedBlocks({ nodes }: Survey): readonly string[] {
  return nodes.flatMap(({ name, report }) => {
    const count = report?.stats["ethereum"]?.["blocksRejected"] ?? 0;
    return count === 0 ? [] : [`${name} has rejected ${counted(count, "block")} as invalid`];
  });
}

/** Returns a line for each node of a chain whose peers execute blocks with another version of the EVM library. */
export function otherEvms({ nodes }: Survey): readonly string[] {
  return nodes.flatMap(({ name, report }) => {
    const count = report?.stats["ethereum"]?.["peersWithOtherEvm"] ?? 0;
    return count === 0 ? [] : [`${name} has ${counted(count, "peer")} with another version of the EVM library`];
  });
}

/** Returns a line for each validator of a consortium, because each needs a direct connection to all others. */
function validatorLinks({ nodes }: Survey, paint: Terminal["paint"]): readonly string[] {
  return nodes.flatMap(({ name, report }) => {
    const { linkedValidators: linked, unlinkedValidators: unlinked = 0 } = report?.stats["ethereum"] ?? {};
    if (linked === undefined) return [];
    const line = `${name} is connected to ${linked} of ${counted(linked + unlinked, "other validator")}`;
    return paint(unlinked === 0 ? "green" : "yellow", line);
  });
}

/** Returns a line for each step that a new node of a chain has yet to finish. */
function newChainNodes({ nodes }: Survey): readonly string[] {
  return nodes.flatMap(({ name, endpoint, report }) => {
    const { height, blocksDownloaded, blocksSkipped, abstainingPower } = report?.stats["ethereum"] ?? {};
    if (
      report?.independence !== undefined &&
      height === 0 &&
      (blocksDownloaded ?? 0) === 0 &&
      abstainingPower !== undefined
    ) {
      return `${name} waits for blocks from its peers. If the chain is new, more than two thirds of its founders must run quorate init`;
    }
    const lines = [
      blocksDownloaded !== undefined &&
        `${name} is downloading the chain, and has verified ${counted(blocksDownloaded, "block")}`,
      blocksSkipped !== undefined &&
        `${name} has not executed ${counted(blocksSkipped, "old block")}, and cannot serve them`,
      abstainingPower !== undefined &&
        `${name} has a new disk, and does not sign until the others have made a new block. If they cannot: quorate chain resume --endpoints ${endpoint}`,
    ];
    return lines.filter((line) => line !== false);
  });
}

function healthOf({ healthy, reason, failures }: NodeReport, group: GroupReport | undefined): Cell {
  if (group !== undefined && group.name in failures) return { text: "failed", colour: "red" };
  if (!healthy) return { text: reason, colour: "yellow" };
  const alarm = group?.alarms?.[0];
  if (alarm !== undefined) return { text: `ALARM ${alarm}`, colour: "red" };
  return { text: "ok", colour: "green" };
}

function chainSummary({ height, age, overdue, isUnserved }: Chain, paint: Terminal["paint"]): string {
  const block = `the newest block is ${height}`;
  if (overdue > STALLED_SECONDS) return paint("red", `ethereum has stopped: ${block}, ${duration(age * 1000)} old`);
  return isUnserved ? paint("red", `ethereum is not served: ${block}`) : paint("green", `ethereum works: ${block}`);
}

function stats(group: GroupReport, commit: number): readonly Cell[] {
  const lag = commit - group.appliedIndex;
  const { engine, generation } = group;
  return [
    generation > 1 ? `${engine} (${generation})` : engine,
    group.role === "leader" ? { text: "leader", colour: "cyan" } : group.role,
    String(group.term),
    String(group.commitIndex),
    String(group.appliedIndex),
    String(Math.max(0, lag)),
  ];
}

/** The highest commit index of all nodes. */
function commitOf({ nodes }: Survey, name: string): number {
  const groups = nodes.flatMap(({ report }) => report?.groups ?? []);
  return Math.max(...groups.filter((each) => each.name === name).map((each) => each.commitIndex));
}

function summary(group: GroupSurvey, alarms: ReadonlyMap<string, readonly string[]>, paint: Terminal["paint"]): string {
  const { name, leader, term, voters, able, quorum, spare } = group;
  const of = `${able.length} of ${counted(voters.length, "voter")}`;
  if (!quorum) {
    const why = leader === undefined ? "it has no leader" : `only ${of} are healthy and follow the leader`;
    return paint("red", `${name} cannot commit: ${why}`);
  }
  const more = spare === 0 ? "no more may fail" : `${spare} more may fail`;
  const state = `${leader ?? ""} leads in term ${term}, ${of} available, ${more}`;
  if (alarms.size > 0) {
    const lines = Array.from(alarms, ([alarm, nodes]) => {
      return `ALARM ${alarm} on ${nodes.join(", ")}: ${REMEDIES[alarm] ?? DISARM}`;
    });
    return paint("red", [`${name} rejects writes: ${state}`, ...lines].join("\n"));
  }
  return paint(spare === 0 && voters.length > 1 ? "yellow" : "green", `${name} works: ${state}`);
}
