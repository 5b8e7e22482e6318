/**
 * The options of a node inside a program, and their translation into the settings of a server.
 *
 * The options that describe the member apply to the peer port alone, as they do for `open`. The node's ports for
 * clients listen on loopback unless `flags` say otherwise, so that forming a cluster never opens the data to the
 * network.
 */

import { checkTimeout } from "@quorate/calls";
import { tcpOptions } from "@quorate/host/node-defaults";
import { checkMember, type MemberOptions } from "@quorate/host/portable";
import { checkOptionNames, type OptionNames } from "@quorate/kernel";
import { formatAddress, isLoopback } from "@quorate/net";
import { type CompleteSettings, nodeSettings } from "@quorate/server";

export interface NodeOptions extends MemberOptions {
  /** The directory for this node's data. It belongs to this node alone, and is created if it does not exist. */
  readonly dataDir: string;
  /**
   * The names and addresses of the instances, this one included: `{ n1: "10.0.0.1:7501", … }`. They found the cluster
   * when all of them run for the first time, and need the same list for that. Leave the option out for a node
   * that runs alone. `undefined` is refused, because it usually comes from a setting that is missing.
   */
  readonly members?: Readonly<Record<string, string>> | undefined;
  /** How long a call waits for its result, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  /** Services for clients, as in `quorate serve --services`. Default `etcd`, which `Node.connect` uses. */
  readonly services?: readonly string[] | undefined;
  /**
   * Further flags of `quorate serve` in camel case, such as `{ httpPort: 7500 }`. `host` and `portBase` apply to the
   * ports for clients, which by default are free ports on loopback. A flag that an option has already decided is an
   * error.
   */
  readonly flags?: Readonly<Record<string, unknown>> | undefined;
  /**
   * Called if the node has stopped by itself, for example because its disk has failed. Your program goes on, so exit
   * here if it is useless without the node. The error also goes to the `logger`, and is never thrown.
   */
  readonly onFatal?: ((error: Error) => void) | undefined;
}

/** The options that `Node` and `Documents` share. */
export const EMBEDDED_OPTIONS: OptionNames<Omit<NodeOptions, "services">> = {
  name: true,
  members: true,
  dataDir: true,
  listen: true,
  secret: true,
  tls: true,
  logger: true,
  timeoutMs: true,
  flags: true,
  onFatal: true,
};

/** The flags that have an option in their place, with the name of that option. */
const REPLACED = { name: "name", dataDir: "dataDir", cluster: "members", services: "services" };
const PEER_FILES = ["peerCertFile", "peerKeyFile", "peerTrustedCaFile", "peerCrlFile"];

/** @throws TypeError for an option that is not among `known`. */
export function checkNodeOptionNames(options: object, known: Readonly<Record<string, true>>): void {
  // `cluster` is the name of the server's flag for the members, and is too different from `members` to get a
  // suggestion.
  if (Object.hasOwn(Object(options) as object, "cluster")) {
    throw new TypeError("cluster is not an option: list the instances and their addresses in `members`");
  }
  checkOptionNames(options, known);
}

/**
 * An instance without `members` founds a cluster of its own, with a state that no other instance sees.
 * @throws TypeError if the options show that it was meant to have other members, as when a variable is not set.
 */
export function checkIsAloneOnPurpose(
  options: Pick<NodeOptions, "members" | "listen" | "secret" | "tls" | "flags">,
): void {
  const { members, listen, secret, tls, flags } = options;
  if (members !== undefined || flags?.["join"] !== undefined) return;
  const hasUnusedProtection = listen === undefined && (secret ?? tls) !== undefined;
  if (!("members" in options) && !hasUnusedProtection) return;
  throw new TypeError(
    "`members` is undefined, so each instance would found a cluster of its own: list all instances there. For a single instance, leave out `members`, `secret` and `tls`",
  );
}

/** @throws TypeError, RangeError or ServerError that names the wrong option. */
export function settingsOf(options: NodeOptions): CompleteSettings {
  const { name, dataDir, members, services = ["etcd"] } = options;
  const flags = checkedFlags(options);
  checkTimeout(options.timeoutMs);
  if (typeof dataDir !== "string") throw new TypeError("`dataDir` must be the path of a directory");
  if (!Array.isArray(services)) throw new TypeError('`services` must be a list, such as ["etcd"]');
  const common = {
    portBase: 0,
    // Always allow rejoining, because an application's instances come and go, often without their disks.
    rejoin: true,
    ...flags,
    name,
    dataDir,
    services: services.join(","),
  };
  const addresses = checkMember({ ...options, members: members ?? { [name]: options.listen ?? addressAlone(flags) } });
  // Certificates from files protect the peer port too.
  const hasFiles = PEER_FILES.some((flag) => flag in flags);
  const { listen, tls } = tcpOptions({ ...options, members: addresses, ...(hasFiles && { tls: false }) });
  const cluster = members && Array.from(addresses, (member) => member.join("=")).join(",");
  // Several instances on one machine may differ only in their loopback addresses, so their other ports use that address
  // too.
  const host = isLoopback(listen.host) ? listen.host : undefined;
  return nodeSettings(
    { flags: { host, ...common, cluster, peerPort: listen.port } },
    // `tcpOptions` turns a secret into a pre-shared key, which the server takes as `hostTls`.
    { peerListener: listen, ...(tls && ("checkServerIdentity" in tls ? { hostTls: tls } : { peerTls: tls })) },
  );
}

/** Returns the flags that have a value. @throws TypeError for a flag that contradicts an option. */
function checkedFlags({
  flags = {},
  members,
  listen,
  secret,
  tls,
  logger,
}: NodeOptions): Readonly<Record<string, unknown>> {
  if (Object(flags) !== flags) throw new TypeError("`flags` must be an object, such as { httpPort: 7500 }");
  const given = Object.fromEntries(Object.entries(flags).filter(([, value]) => value !== undefined));
  for (const [flag, option] of Object.entries(REPLACED)) {
    if (flag in given) throw new TypeError(`flags must not contain ${flag}: it is set by \`${option}\``);
  }
  const decided: readonly (readonly [flags: readonly string[], options: object])[] = [
    [["peerPort"], { listen, members }],
    [PEER_FILES, { secret, tls }],
    [["logLevel"], { logger }],
  ];
  for (const [names, options] of decided) {
    const flag = names.find((each) => each in given);
    const [option] = Object.entries(options).find(([, value]) => value !== undefined) ?? [];
    if (flag !== undefined && option !== undefined) {
      throw new TypeError(`flags.${flag} contradicts the \`${option}\` option: leave one of them out`);
    }
  }
  return given;
}

/**
 * Returns the peer address of a node that has neither `members` nor `listen`. It stays on loopback even if the ports
 * for clients do not, unless the node is to join other nodes.
 */
function addressAlone({ host, portBase, peerPort, join }: Readonly<Record<string, unknown>>): string {
  const isUsed = typeof host === "string" && (isLoopback(host) || join !== undefined);
  const port = Number(peerPort ?? (Number(portBase) > 0 ? Number(portBase) + 1 : 0));
  if (port === 0 && join !== undefined) {
    throw new TypeError("a node that joins a cluster needs a fixed address: pass `listen`");
  }
  return formatAddress({ host: isUsed ? host : "127.0.0.1", port });
}
