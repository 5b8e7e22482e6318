/** Works out from a command's flags which nodes it connects to. */

import { messageOf } from "@quorate/kernel";
import fs from "node:fs";
import path from "node:path";

import type { ClientTls } from "@quorate/calls";
import { readOperatorToken } from "@quorate/http";
import { formatAddress, parseAddress } from "@quorate/net";
import {
  type NamedPort,
  nodeTable,
  operatorSocket,
  portBaseOf,
  portIn,
  readAuthorities,
  readIdentity,
  resolveSettings,
  ServerError,
} from "@quorate/server/settings";

/** Flags of the commands that connect to a cluster. */
export interface ClusterFlags {
  readonly endpoints?: string;
  readonly dataDir?: string;
  readonly portBase?: string;
  readonly json?: boolean;
  readonly operatorTokenFile?: string;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
}

export interface Endpoints {
  /** Node addresses as `host:port`. */
  readonly endpoints: readonly string[];
  /**
   * Whether the user gave the endpoints in a flag. If not, they point to the default local cluster, which may not
   * exist.
   */
  readonly given: boolean;
  readonly tls: ClientTls | undefined;
  readonly tokenFile?: string | undefined;
}

/** Default number of nodes of `quorate up`. */
const DEFAULT_NODES = 3;

/**
 * Returns the addresses to use for one kind of port: the socket in --data-dir, the list in --endpoints, or else the
 * default cluster on this machine.
 * @throws ServerError
 */
export function endpointsOf(flags: ClusterFlags, port: NamedPort): Endpoints {
  if (flags.dataDir !== undefined) return socketIn(flags.dataDir, flags);
  const given = flags.endpoints !== undefined;
  if (given && /:.*@|password=/.test(flags.endpoints)) {
    // The error below would show the password.
    throw new ServerError({ code: "usage", reason: "this command needs the addresses of a cluster, without a login" });
  }
  const raw = given ? split(flags.endpoints) : localEndpoints(flags.portBase, port);
  const isSecure = raw.some((endpoint) => endpoint.startsWith("https://"));
  const endpoints = raw.map((endpoint) => endpoint.replace(/^(https?|etcd|chubby):\/\//, "").replace(/\/$/, ""));
  for (const endpoint of endpoints) {
    if (parseAddress(endpoint) !== undefined) continue;
    const allowed = "a comma-separated list of HOST:PORT";
    throw new ServerError({ code: "setting", source: "--endpoints", value: endpoint, allowed });
  }
  return { endpoints, given, tls: tlsOf(flags, isSecure), tokenFile: tokenFileOf(flags) };
}

/**
 * Returns the operator socket in a data directory. The directory may also be etcd's `--data-dir`, whose data is in
 * `member`.
 * @throws ServerError if --endpoints is also given.
 */
function socketIn(dataDir: string, flags: ClusterFlags): Endpoints {
  if (flags.endpoints !== undefined) {
    throw new ServerError({ code: "usage", reason: "give --data-dir or --endpoints, not both" });
  }
  const member = path.join(dataDir, "member");
  const socket = operatorSocket(fs.existsSync(member) ? member : dataDir);
  return { endpoints: [formatAddress(socket)], given: true, tls: undefined };
}

/** @throws ServerError for an unusable file. */
function tokenFileOf({ operatorTokenFile }: ClusterFlags): string | undefined {
  const file = operatorTokenFile ?? process.env["QUORATE_OPERATOR_TOKEN_FILE"];
  try {
    if (file) readOperatorToken(file);
    return file;
  } catch (error) {
    const reason = `--operator-token-file: ${messageOf(error)}`;
    throw new ServerError({ code: "settings", reason }, error);
  }
}

export function localEndpoints(portBase: string | undefined, port: NamedPort): readonly string[] {
  const sources = { flags: { portBase }, environment: process.env };
  const { values } = resolveSettings({ portBase: nodeTable.portBase }, sources);
  return Array.from({ length: DEFAULT_NODES }, (_, index) =>
    formatAddress({ host: "127.0.0.1", port: portIn(portBaseOf(values.portBase, index), port) }),
  );
}

/**
 * Builds the TLS options from the flags. Returns undefined if connections are unencrypted.
 * @throws ServerError for unusable files.
 */
export function tlsOf(flags: ClusterFlags, isSecure: boolean): ClientTls | undefined {
  const { cacert, cert, key } = flags;
  if (!isSecure && cacert === undefined && cert === undefined && key === undefined) {
    return undefined;
  }
  if ((cert === undefined) !== (key === undefined)) {
    throw new ServerError({ code: "settings", reason: "--cert and --key must be given together" });
  }
  const trusted = cacert && { ca: readAuthorities({ path: cacert, source: "--cacert" }) };
  const identity = cert && key && readIdentity({ path: cert, source: "--cert" }, { path: key, source: "--key" });
  return { ...trusted, ...identity };
}

function split(list: string): readonly string[] {
  return list.split(",").map((each) => each.trim());
}
