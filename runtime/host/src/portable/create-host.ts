/**
 * Creates a node from an application's options. It uses TCP and the on-disk write-ahead log unless the options supply
 * another transport or storage.
 */

import { withDetached } from "@quorate/calls";
import type { ClusterIdentity } from "@quorate/consensus/admission";
import { checkOptionNames, type Vocabulary } from "@quorate/kernel";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";

import type { Driver } from "../core/driver.ts";
import type { LoadInitialState } from "../core/group/founding-group.ts";
import type { Group } from "../core/group/group.ts";
import type { GroupOptions } from "../core/group/hosted-group.ts";
import type { ProcessOptions } from "../core/hosted-process.ts";
import { blockLog } from "./block-log.ts";
import { memoryStorage } from "./memory-storage.ts";
import type { HostOptions, MemberOptions } from "./options.ts";
import { PortableNode } from "./portable-node.ts";

/** What `Node` and `PortableNode` have in common. Groups and processes are added before the start. */
export interface Host {
  /** What the cluster's founders have agreed on, or undefined while this node belongs to no cluster. */
  readonly clusterIdentity: ClusterIdentity | undefined;
  admissionFaultOf(group: number): string;
  replicate<Result>(options: GroupOptions<Result>, loadInitialState?: LoadInitialState): Group<Result>;
  host<V extends Vocabulary>(options: ProcessOptions<V>): Driver<V>;
  start(): Promise<unknown>;
  stop(options?: { graceMs?: number }): Promise<void>;
}

/** The host options after validation, with defaults filled in. */
export interface Settings extends Omit<HostOptions, "members"> {
  readonly members: ReadonlyMap<string, string>;
  readonly cluster: string;
  readonly logger: Log;
  readonly onFatal: (error: unknown) => void;
  /** False if this member may join a cluster, but must not help to found one. Default true. */
  readonly mayFound?: boolean;
}

/** In a browser, the package resolves this import to `no-defaults.ts`, so that bundlers never see a Node module. */
const nodeDefaults = () => import("@quorate/host/node-defaults");

/**
 * Creates a node that can host replicated groups. With TCP and a data directory, this is the server's own `Node`, which
 * can also repair a damaged disk. Otherwise it is a `PortableNode`.
 * @param onFatal - Is called if the host stops because of an error after its start. Call `stop` to release its
 *   resources.
 * @throws TypeError that names the wrong option.
 */
export async function createHost(
  options: HostOptions & Pick<Settings, "mayFound">,
  onFatal: (error: unknown) => void,
): Promise<Host> {
  if (options.transport !== undefined || options.storage !== undefined) {
    return createPortableNode(options, onFatal, true);
  }
  const settings = settingsOf(options, onFatal, true);
  return (await nodeDefaults()).createNode(settings);
}

/**
 * Creates a `PortableNode`. It uses TCP if no `transport` is given, and the on-disk log if no `storage` is given.
 * @param isPersistent - False if the processes stay correct when they lose their records, which makes storage optional.
 * @throws TypeError that names the wrong option.
 */
export async function createPortableNode(
  options: HostOptions,
  onFatal: (error: unknown) => void,
  isPersistent: boolean,
): Promise<PortableNode> {
  const settings = settingsOf(options, onFatal, isPersistent);
  const storage = settings.storage ?? (settings.dataDir === undefined ? memoryStorage() : undefined);
  // One write or send serves many callers. A storage in SQL must not join the transaction of the one that came first.
  const transport = settings.transport
    ? withDetached(settings.transport, ["open", "setMembers", "send", "close"])
    : (await nodeDefaults()).tcpTransport(settings);
  const openLog = storage
    ? blockLog(withDetached(storage, ["open", "read", "write", "deleteBefore", "close"]))
    : (await nodeDefaults()).diskLog(settings);
  return new PortableNode({ ...settings, transport, openLog, isPersistent });
}

/**
 * Checks the options that describe a member, whichever call runs it, and returns the members' addresses by name.
 * @throws TypeError that names the wrong option.
 */
export function checkMember(options: MemberOptions & Pick<HostOptions, "members">): ReadonlyMap<string, string> {
  const { name, members: given, dataDir, listen, tls } = options;
  check(typeof name === "string" && name !== "", "`name` must be the name of this member");
  check(Object(given) === given, '`members` must list the members: { a: "10.0.0.1:7001", … }');
  const entries = Array.isArray(given) ? given.map((each: string) => [each, ""] as const) : Object.entries(given);
  check(
    entries.flat().every((each) => typeof each === "string"),
    "the names and addresses in `members` must be strings",
  );
  const members = new Map<string, string>(entries);
  check(members.has(name), `${name} is not among the \`members\` ${[...members.keys()].join(", ")}`);
  check(
    dataDir === undefined || (typeof dataDir === "string" && dataDir !== ""),
    "`dataDir` must be the path of a directory",
  );
  check(
    listen === undefined || typeof listen === "string",
    '`listen` must have the form host:port, as in "0.0.0.0:7001"',
  );
  if (tls !== undefined && tls !== false) checkOptionNames(tls, { cert: true, key: true, ca: true }, "tls");
  checkLogger(options.logger);
  return members;
}

function settingsOf(options: HostOptions, onFatal: Settings["onFatal"], isPersistent: boolean): Settings {
  const { transport, storage, dataDir, cluster = "quorate", logger = consoleLog } = options;
  check(typeof cluster === "string", "`cluster` must be a name for the cluster; list the members in `members`");
  const members = checkMember(options);
  if (transport !== undefined) {
    checkMethods("transport", transport, ["open", "send", "close"]);
    const unused = (["listen", "secret", "tls"] as const).find((key) => options[key] !== undefined);
    check(unused === undefined, `\`${unused}\` is an option of TCP, and has no effect with \`transport\``);
  }
  if (storage !== undefined) checkMethods("storage", storage, ["read", "write", "deleteBefore"]);
  const places = Number(storage !== undefined) + Number(dataDir !== undefined);
  check(
    places === 1 || (places === 0 && !isPersistent),
    "pass either `dataDir` or `storage`, to say where this member keeps its log",
  );
  return { ...options, members, cluster, logger, onFatal };
}

function checkMethods<T>(option: string, value: T, methods: readonly (keyof T & string)[]): void {
  const missing = methods.filter((method) => typeof value?.[method] !== "function");
  check(missing.length === 0, `\`${option}\` must be an object with the methods ${missing.join(", ")}`);
}

/** @throws TypeError unless the condition holds. */
export function check(condition: boolean, reason: string): asserts condition {
  if (!condition) throw new TypeError(reason);
}
