/**
 * Creates a node from an application's options. It uses TCP and the on-disk write-ahead log unless the options supply
 * another transport or storage.
 */

import type { Vocabulary } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import type { Driver } from "../core/driver.ts";
import { HostError } from "../core/errors.ts";
import type { Group } from "../core/group/group.ts";
import type { GroupOptions } from "../core/group/hosted-group.ts";
import type { ProcessOptions } from "../core/hosted-process.ts";
import { blockLog } from "./block-log.ts";
import { memoryStorage } from "./memory-storage.ts";
import type { HostOptions } from "./options.ts";
import { PortableNode } from "./portable-node.ts";

/** What `Node` and `PortableNode` have in common. Groups and processes are added before the start. */
export interface Host {
  replicate<Result>(options: GroupOptions<Result>): Group<Result>;
  host<V extends Vocabulary>(options: ProcessOptions<V>): Driver<V>;
  start(): Promise<unknown>;
  stop(options?: { graceMs?: number }): Promise<void>;
}

/** The host options after validation, with defaults filled in. */
export interface Settings extends Omit<HostOptions, "members"> {
  readonly members: ReadonlyMap<string, string>;
  readonly founders: readonly string[];
  readonly cluster: string;
  readonly logger: Log;
  readonly onFatal: (error: unknown) => void;
}

const SILENT: Log = { debug() {}, info() {}, warn() {}, error() {} };

/** In a browser, the package resolves this import to `no-defaults.ts`, so that bundlers never see a Node module. */
const nodeDefaults = () => import("@quorate/host/node-defaults");

/**
 * Creates a node that can host replicated groups. With TCP and a data directory, this is the server's own `Node`, which
 * can also repair a damaged disk. Otherwise it is a `PortableNode`.
 * @param onFatal - Is called if the host stops because of an error after its start. Call `stop` to release its resources.
 * @throws HostError `configuration`, which names the wrong option.
 */
export async function createHost(options: HostOptions, onFatal: (error: unknown) => void): Promise<Host> {
  if (options.transport !== undefined || options.storage !== undefined) {
    return createPortableNode(options, onFatal, true);
  }
  const settings = settingsOf(options, onFatal, true);
  return (await nodeDefaults()).createNode(settings);
}

/**
 * Creates a `PortableNode`. It uses TCP if no `transport` is given, and the on-disk log if no `storage` is given.
 * @param isPersistent - False if the processes stay correct when they lose their records, which makes storage optional.
 * @throws HostError `configuration`, which names the wrong option.
 */
export async function createPortableNode(
  options: HostOptions,
  onFatal: (error: unknown) => void,
  isPersistent: boolean,
): Promise<PortableNode> {
  const settings = settingsOf(options, onFatal, isPersistent);
  const storage = settings.storage ?? (settings.dataDir === undefined ? memoryStorage() : undefined);
  const transport = settings.transport ?? (await nodeDefaults()).tcpTransport(settings);
  const openLog = storage ? blockLog(storage) : (await nodeDefaults()).diskLog(settings);
  return new PortableNode({ ...settings, transport, openLog, isPersistent, isVolatile: storage?.isVolatile === true });
}

function settingsOf(options: HostOptions, onFatal: Settings["onFatal"], isPersistent: boolean): Settings {
  const { name, members: given, transport, storage, dataDir } = options;
  check(typeof name === "string" && name !== "", "`name` must be the name of this member");
  check(Object(given) === given, '`members` must list the members: { a: "10.0.0.1:7001", … }');
  const entries = Array.isArray(given) ? given.map((each: string) => [each, ""] as const) : Object.entries(given);
  check(
    entries.flat().every((each) => typeof each === "string"),
    "the names and addresses in `members` must be strings",
  );
  const members = new Map<string, string>(entries);
  check(members.has(name), `${name} is not among the \`members\` ${[...members.keys()].join(", ")}`);
  const founders = [...new Set(options.founders ?? members.keys())].toSorted();
  check(founders.length > 0, "`founders` must name at least one member");
  if (transport !== undefined) {
    checkMethods("transport", transport, ["open", "send", "close"]);
    const unused = (["listen", "secret", "tls"] as const).find((key) => options[key] !== undefined);
    check(unused === undefined, `\`${unused}\` is an option of TCP, and has no effect with \`transport\``);
  }
  if (storage !== undefined) checkMethods("storage", storage, ["read", "write", "deleteBefore"]);
  const places = Number(storage !== undefined) + Number(dataDir !== undefined);
  check(
    dataDir !== "" && (places === 1 || (places === 0 && !isPersistent)),
    "pass either `dataDir` or `storage`, to say where this member keeps its log",
  );
  const { cluster = "quorate", logger = SILENT } = options;
  checkMethods("logger", logger, ["debug", "info", "warn", "error"]);
  // Without persistent data there is no fixed list of initial members, so each member may have a different member list.
  return { ...options, members, founders: isPersistent ? founders : [], cluster, logger, onFatal };
}

function checkMethods<T>(option: string, value: T, methods: readonly (keyof T & string)[]): void {
  const missing = methods.filter((method) => typeof value?.[method] !== "function");
  check(missing.length === 0, `\`${option}\` must be an object with the methods ${missing.join(", ")}`);
}

/** @throws HostError unless the condition holds. */
export function check(condition: boolean, reason: string): asserts condition {
  if (!condition) throw new HostError({ code: "configuration", reason });
}
