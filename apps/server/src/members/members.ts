/** Parses and formats the member list of `--cluster n1=HOST:PEERPORT,…`, and works out the members' addresses. */

import { givenName, type Ports } from "@quorate/host";
import { formatAddress, parseAddress } from "@quorate/net";
import { type Member, type NamedPort } from "@quorate/service";
import type { Parsed } from "@quorate/service/settings";

import { PEER, portBaseOf, portIn } from "../ports.ts";

/** Whether `host` is a wildcard address. A node can listen on a wildcard, but other machines cannot connect to it. */
export function isAnyAddress(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

export const NODE_NAME: RegExp = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$/;

/**
 * Returns `host:port` for one of a member's ports. If the member has announced a number for the port, that number is
 * used. Otherwise the number is derived from the member's peer port.
 */
export function addressOf(member: Member, port: NamedPort, announced: Ports = {}): string {
  const { host, port: peer } = member;
  if (port.name === PEER.name && peer !== 0) return formatAddress(member);
  const inBlock = peer === 0 ? 0 : portIn(peer - PEER.offset, port);
  return formatAddress({ host, port: announced[port.name] ?? inBlock });
}

/** Parses a member list of the form `n1=HOST:PEERPORT,n2=…`. */
export function parseCluster(text: string): Parsed<readonly Member[]> {
  const members: Member[] = [];
  for (const part of text.split(",").map((each) => each.trim())) {
    const equals = part.indexOf("=");
    const name = part.slice(0, Math.max(0, equals));
    const address = parseAddress(part.slice(equals + 1));
    if (!NODE_NAME.test(givenName(name))) return { reason: `"${part}" does not begin with NAME=` };
    if (address === undefined) return { reason: `"${part}" does not end with =HOST:PORT` };
    const { host, port } = address;
    const clash = members.find((each) => {
      return each.name === name || (port !== 0 && each.host === host && each.port === port);
    });
    if (clash?.name === name) return { reason: `${name} is listed twice` };
    if (clash !== undefined) return { reason: `${clash.name} and ${name} have the same port` };
    members.push({ name, host, port });
  }
  return { value: members };
}

/** Formats a member list in the form that {@link parseCluster} reads. */
export function formatCluster(members: readonly Member[]): string {
  return members.map((member) => `${member.name}=${formatAddress(member)}`).join(",");
}

/**
 * Creates the members `n1`, `n2`, … for a cluster on one machine. If `portBase` is 0, the operating system chooses
 * their ports.
 */
export function localMembers(count: number, host: string, portBase: number): readonly Member[] {
  return Array.from({ length: count }, (_, index) => ({
    name: `n${index + 1}`,
    host,
    port: portIn(portBaseOf(portBase, index), PEER),
  }));
}
