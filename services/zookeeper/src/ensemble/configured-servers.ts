/** The lines `server.N=host:peer:election[:role][;client]` in `zoo.cfg`, its dynamic file and `/zookeeper/config`. */

import { type Address, formatAddress, parseAddress } from "@quorate/net";

import { ZooConfigError } from "../compat/config-error.ts";

export interface ConfiguredServer {
  readonly id: number;
  readonly host: string;
  /** Port for the other servers. */
  readonly peerPort: number;
  readonly electionPort: number;
  readonly isObserver: boolean;
  /** Address for clients, if the line has one. */
  readonly client: Address | undefined;
}

/**
 * Parses the key and value of one `server.N` line.
 * @throws ZooConfigError
 */
export function parseServer([key, value]: [string, string]): ConfiguredServer {
  const [peer = "", client = ""] = value.split(";").map((part) => part.trim());
  const found = /^\[?(.+?)\]?:(\d+):(\d+)(?::(participant|observer))?$/i.exec(peer);
  const at = parseAddress(client.includes(":") ? client : `0.0.0.0:${client}`);
  if (found === null || !/^server\.\d+$/.test(key) || (client !== "" && at === undefined)) {
    throw new ZooConfigError(`${key}=${value}: use server.NUMBER=HOST:PEER_PORT:ELECTION_PORT[:ROLE][;CLIENT_PORT]`);
  }
  const [, host = "", peerPort, electionPort, role] = found;
  return {
    id: Number(key.slice("server.".length)),
    host,
    peerPort: Number(peerPort),
    electionPort: Number(electionPort),
    isObserver: role?.toLowerCase() === "observer",
    client: at,
  };
}

/** Parses `server.N=…` lines. Returns undefined if any of them is invalid. */
export function parseLines(lines: readonly string[]): readonly ConfiguredServer[] | undefined {
  try {
    return lines.map((line) => {
      const equals = line.indexOf("=");
      const key = line.slice(0, Math.max(0, equals)).trim();
      return parseServer([key, line.slice(equals + 1)]);
    });
  } catch (error) {
    if (error instanceof ZooConfigError) return undefined;
    throw error;
  }
}

/** The members in the data of `/zookeeper/config`. */
export function serversIn(config: string): readonly ConfiguredServer[] {
  return parseLines(config.split("\n").filter((line) => line.startsWith("server."))) ?? [];
}

/** Whether other servers can connect to a server. A list of addresses, separated by `|`, is not supported. */
export function hasValidAddresses({ host, peerPort, electionPort }: ConfiguredServer): boolean {
  return [peerPort, electionPort].every((port) => {
    return parseAddress(formatAddress({ host, port })) !== undefined;
  });
}

/**
 * Whether any server has a wildcard host such as `0.0.0.0`. A server may use that in its own line, but clients and
 * other servers cannot connect to it.
 */
export function hasWildcards(servers: readonly { readonly host: string }[]): boolean {
  return servers.some(({ host }) => host === "0.0.0.0" || host === "::");
}

/** The `host:port` at which other servers connect to this one. */
export function peerAddressOf({ host, peerPort }: ConfiguredServer): string {
  return formatAddress({ host, port: peerPort });
}

export function lineOf(server: ConfiguredServer): string {
  const { id, electionPort, isObserver, client } = server;
  const role = isObserver ? "observer" : "participant";
  const at = client === undefined ? "" : `;${formatAddress(client)}`;
  return `server.${id}=${peerAddressOf(server)}:${electionPort}:${role}${at}`;
}
