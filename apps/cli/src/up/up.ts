/**
 * `quorate up`: runs a cluster, or the validators of a chain, on this machine, one process per node, until it is
 * stopped.
 */

import fs from "node:fs";
import path from "node:path";

import { documents } from "@quorate/documents/service";
import { moveLocalChain, refuseLocalChain } from "@quorate/server/local-move";
import {
  checkTimes,
  formatCluster,
  kebab,
  LAST_PORT_BASE,
  localMembers,
  markFounder,
  needMajority,
  nodeTable,
  portBaseOf,
  resolveSettings,
  ServerError,
  independenceOf,
  isLocalChain,
  localChainSettings,
  servicesForOneNode,
  settingTable,
  wholeNumber,
} from "@quorate/server/settings";

import { EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { jsonPrinter, textPrinter } from "./events.ts";
import {
  checkFounders,
  checkMajority,
  foundersAfterRecovery,
  foundersIn,
  isRemoved,
  joinedNodes,
  markRemoved,
} from "./present-nodes.ts";
import { type NodePlan, Supervisor } from "./supervisor.ts";

export interface UpFlags {
  readonly nodes?: string;
  readonly json?: boolean;
  readonly restart: boolean;
  readonly config?: string;
  /** Settings that all nodes share, by name. */
  readonly [setting: string]: unknown;
}

const HOST = "127.0.0.1";
const DATA_DIR = ".quorate";
const DEFAULT_NODES = 3;
/**
 * Signals within this time count as one, because npm forwards a Ctrl-C that the terminal has already sent us
 * (npm/cli#5021).
 */
const REPEATED_MS = 1000;
const PARENT_CHECK_MS = 200;

/**
 * Runs a cluster until the process receives a signal.
 * @throws ServerError if a node cannot start, or none is left.
 */
export async function up(flags: UpFlags, terminal: Terminal): Promise<ExitStatus> {
  const { dataDir, authority, plans } = await plan(flags, terminal);
  const print = flags.json === true ? jsonPrinter(terminal) : textPrinter(terminal, { dataDir, authority });
  const { promise: ended, resolve: end } = Promise.withResolvers<ServerError | undefined>();
  const supervisor = new Supervisor({
    plans,
    restart: flags.restart,
    onEvent: print,
    onRemoved: (node) => markRemoved(dataDir, node),
    onFailure: (node, reason) => end(new ServerError({ code: "node", node, reason })),
  });
  let signals = 0;
  let signalledMs = -Infinity;
  const onSignal = (): void => {
    const nowMs = performance.now();
    if (nowMs - signalledMs < REPEATED_MS) return;
    signalledMs = nowMs;
    signals++;
    if (signals > 1) return supervisor.kill();
    print({ event: "stopping" });
    end(undefined);
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, onSignal);
  if (process.env["npm_lifecycle_event"] === "start") onParentExit(() => end(undefined));
  try {
    supervisor.start();
    const failure = await ended;
    await supervisor.stop();
    if (failure !== undefined) throw failure;
    print({ event: "stopped" });
    return signals > 1 ? EXIT.failed : EXIT.fine;
  } finally {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.off(signal, onSignal);
  }
}

/**
 * Calls `listener` when the parent process is gone. npm sends signals to the shell that runs its script, and some
 * shells exit without forwarding them.
 */
function onParentExit(listener: () => void): void {
  const parent = process.ppid;
  setInterval(() => process.ppid !== parent && listener(), PARENT_CHECK_MS).unref();
}

interface Plan {
  /** The CA certificate file that clients must trust, or undefined without TLS. */
  readonly authority: string | undefined;
  readonly dataDir: string;
  readonly plans: readonly NodePlan[];
}

async function plan(flags: UpFlags, terminal: Terminal): Promise<Plan> {
  const { config: file } = flags;
  const sources = { flags, environment: process.env, file };
  // Validate the settings here, so that an error is reported once instead of by every node.
  const resolved = resolveSettings(nodeTable, sources, { name: "n1", dataDir: DATA_DIR });
  checkTimes(resolved);
  const { portBase, certFile, trustedCaFile, services } = resolved.values;
  const isAlone = servicesForOneNode(services, sources).length > 0 && !isLocalChain(services, sources, DEFAULT_NODES);
  const given = flags.nodes ?? process.env["QUORATE_NODES"];
  const count = nodeCount(given, isAlone ? 1 : DEFAULT_NODES, needMajority(services));
  const isChain = isLocalChain(services, sources, count);
  const folder = path.resolve(resolved.values.dataDir);
  if (!isChain) refuseLocalChain(folder);
  const independence = isChain ? undefined : independenceOf(services, sources);
  if (independence !== undefined) {
    const reason = `${independence} belongs to no cluster: give quorate up neither other services nor validators, or use quorate serve`;
    throw new ServerError({ code: "settings", reason });
  }
  const last = portBaseOf(portBase, count - 1);
  if (last > LAST_PORT_BASE) {
    const allowed = `at most ${portBase - (last - LAST_PORT_BASE)} for ${count} nodes of 20 ports each`;
    const source = resolved.sourceOf("portBase");
    throw new ServerError({ code: "setting", source, value: portBase, allowed });
  }
  // A chain's nodes have a folder of their own, because they cannot use the directories of a cluster that ran here
  // before.
  const dataDir = path.join(folder, isChain ? "chain" : "");
  const authority = certFile === "" ? undefined : trustedCaFile || certFile;
  const members = localMembers(count, HOST, portBase);
  const passedOn = Object.keys(settingTable).flatMap((name) => {
    const isShared = settingTable[name]!.isPerNode !== true && name !== "dataDir" && name !== "portBase";
    const value = flags[name];
    if (isShared && value === true) return [`--${kebab(name)}`];
    return isShared && typeof value === "string" ? [`--${kebab(name)}`, value] : [];
  });
  if (admitsAnonymous(sources, resolved.values.hostNames)) passedOn.push("--documents-anonymous");
  const config = file === undefined ? [] : ["--config", file];
  const planOf = (name: string, portBase: number, cluster: readonly string[]): NodePlan => {
    const own = {
      "--name": name,
      "--data-dir": path.join(dataDir, name),
      "--host": HOST,
      "--port-base": String(portBase),
    };
    const log = path.join(dataDir, `${name}.log`);
    const args = [...Object.entries(own).flat(), ...cluster, ...passedOn, ...config];
    return { name, log, isOptional: cluster[0] === "--join", arguments: args };
  };
  if (!isChain) return { dataDir, authority, plans: await clusterPlans(dataDir, members, portBase, planOf) };
  const bases = new Map(members.map(({ name }, index) => [name, portBaseOf(portBase, index)]));
  const notice = await moveLocalChain({ from: folder, to: dataDir, names: [...bases.keys()], sources });
  if (notice !== "") terminal.warn(`quorate: ${notice}`);
  const plans = Array.from(await localChainSettings(dataDir, bases), ([name, own]) => {
    return planOf(
      name,
      bases.get(name)!,
      Object.entries(own).flatMap(([key, value]) => [`--${kebab(key)}`, value]),
    );
  });
  return { dataDir, authority, plans };
}

/**
 * Whether documents need no token by default. That is so only while the nodes serve nothing but the programs and web
 * pages of this machine: foreign origins would let other sites in, and further host names mean a proxy or a tunnel.
 */
function admitsAnonymous(sources: Parameters<typeof resolveSettings>[1], hostNames: readonly string[]): boolean {
  const { given } = resolveSettings(documents.settings, sources);
  return !given("documentsAnonymous") && !given("documentsOrigins") && hostNames.length === 0;
}

/** Returns the plans of a cluster's present members, or founds the cluster if `dataDir` has none. */
async function clusterPlans(
  dataDir: string,
  members: ReturnType<typeof localMembers>,
  portBase: number,
  planOf: (name: string, portBase: number, cluster: readonly string[]) => NodePlan,
): Promise<readonly NodePlan[]> {
  fs.mkdirSync(dataDir, { recursive: true });
  const names = members.map(({ name }) => name);
  const continued = foundersAfterRecovery(dataDir, names);
  const joined = await joinedNodes(dataDir);
  if (continued === undefined && foundersIn(dataDir) === undefined) markFounder(path.join(dataDir, "n1"));
  else if (continued === undefined) {
    checkFounders(dataDir, members, joined);
    checkMajority(dataDir, names, joined);
  }
  const founders = members.flatMap(({ name }, index) => {
    if (isRemoved(dataDir, name) || continued?.includes(name) === false) return [];
    return [planOf(name, portBaseOf(portBase, index), ["--cluster", formatCluster(members)])];
  });
  const contacts = members.map(({ host, port }) => `${host}:${port}`).join(",");
  const plans = [...founders, ...joined.map(({ name, portBase }) => planOf(name, portBase, ["--join", contacts]))];
  if (plans.length === 0) {
    const reason = `all nodes in ${dataDir} were removed from their cluster: choose another --data-dir`;
    throw new ServerError({ code: "settings", reason });
  }
  return plans;
}

/**
 * Parses `--nodes`.
 * @param isOdd - Whether the number must be odd.
 */
function nodeCount(given: string = "", usual: number, isOdd: boolean): number {
  if (given === "") return usual;
  const parsed = wholeNumber("", 1, 9).parse(given);
  if ("value" in parsed && (!isOdd || parsed.value % 2 === 1)) return parsed.value;
  const allowed = isOdd
    ? "1, 3, 5, 7 or 9: an even number of nodes tolerates no more failures"
    : "a whole number from 1 to 9";
  throw new ServerError({ code: "setting", source: "--nodes", value: given, allowed });
}
