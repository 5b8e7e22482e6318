/** Members of a cluster and their addresses, as `--cluster n1=HOST:PEERPORT,…` lists them. */

import { givenName, type Ports } from "@quorate/host";
import { formatAddress, parseAddress } from "@quorate/net";
import { type Member, type NamedPort } from "@quorate/service";
import type { Parsed } from "@quorate/service/settings";

import { PEER, portBaseOf, portIn } from "../ports.ts";

/** Whether a node with this host listens on all addresses. Other machines cannot connect to it by this one. */
export function isAnyAddress(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

export const NODE_NAME: RegExp = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$/;

/** `host:port` of one of a member's ports, given the ports that it has announced. */
export function addressOf(member: Member, port: NamedPort, announced: Ports = {}): string {
  const { host, port: peer } = member;
  if (port.name === PEER.name && peer !== 0) return formatAddress(member);
  const inBlock = peer === 0 ? 0 : portIn(peer - PEER.offset, port);
  return formatAddress({ host, port: announced[port.name] ?? inBlock });
}

/** Reads `n1=HOST:PEERPORT,n2=…`. */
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

/** The text that {@link parseCluster} reads. */
export function formatCluster(members: readonly Member[]): string {
  return members.map((member) => `${member.name}=${formatAddress(member)}`).join(",");
}

/** Nodes `n1`, `n2`, … on one machine. With `portBase` 0, their ports are chosen by the system. */
export function localMembers(count: number, host: string, portBase: number): readonly Member[] {
  return Array.from({ length: count }, (_, index) => ({
    name: `n${index + 1}`,
    host,
    port: portIn(portBaseOf(portBase, index), PEER),
  }));
}
