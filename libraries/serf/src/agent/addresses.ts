/**
 * Parses the addresses in configurations and commands, and resolves them to the IP addresses that the protocol needs.
 */

import { messageOf } from "@quorate/kernel";
import net from "node:net";
import os from "node:os";

import type { Address as GossipAddress, JoinFailure } from "@quorate/gossip";
import { type Address, resolver } from "@quorate/net";
import { parseIp } from "@quorate/net/ip";

import { addressOf, ipBytes } from "../wire/address.ts";
import { AgentError } from "./files.ts";

/**
 * Reads `host`, `host:port`, `[::1]`, `[::1]:port`, `::1`, `:port`.
 * @throws AgentError if it is none of these.
 */
export function parseAddress(text: string, defaultPort: number): Address {
  const wrong = (): never => {
    throw new AgentError(`${JSON.stringify(text)} is not an address`);
  };
  const match = /^(?:\[([^\]]*)\]|([^:]*))(?::(\d{1,5}))?$/.exec(text);
  if (match === null && net.isIPv6(text)) return { host: text, port: defaultPort };
  const [, bracketed, plain = "", digits] = match ?? wrong();
  if (bracketed !== undefined && !net.isIPv6(bracketed)) wrong();
  const port = digits === undefined ? defaultPort : Number(digits);
  if (port > 0xffff) wrong();
  return { host: bracketed ?? plain, port };
}

export interface Resolved {
  readonly addresses: readonly GossipAddress[];
  readonly failures: readonly JoinFailure[];
}

/**
 * Resolves the targets of a join to all their IP addresses. As in memberlist, a target may also be written
 * `name/host:port`.
 */
export async function resolveJoin(targets: readonly string[], defaultPort: number): Promise<Resolved> {
  const addresses: GossipAddress[] = [];
  const failures: JoinFailure[] = [];
  for (const target of targets) {
    try {
      const { host, port } = parseAddress(target.slice(target.indexOf("/") + 1), defaultPort);
      const found = await resolver.addressesOf(host);
      addresses.push(...found.map((ip) => addressOf({ ip: ipBytes(ip), port })));
    } catch (error) {
      const reason = messageOf(error);
      failures.push({ address: target, reason });
    }
  }
  return { addresses: [...new Set(addresses)], failures };
}

/**
 * Returns the address that other members should use for an agent that listens on `port`.
 * @throws AgentError if there is none.
 */
export function advertised(
  { bind, advertise }: { readonly bind: Address; readonly advertise: Address | undefined },
  port: number,
): { readonly text: GossipAddress; readonly address: Address } {
  const host = advertise?.host ?? (isWildcard(bind.host) ? outsideAddress(bind.host) : bind.host);
  const ownPort = advertise === undefined || advertise.port === 0 ? port : advertise.port;
  if (net.isIP(host) === 0) throw new AgentError(`cannot advertise ${host}: it is not an IP address`);
  return { text: addressOf({ ip: ipBytes(host), port: ownPort }), address: { host, port: ownPort } };
}

function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

/**
 * Finds an address of this machine that other machines can reach. As in memberlist, private addresses are preferred.
 */
function outsideAddress(wildcard: string): string {
  const family = wildcard === "::" ? "IPv6" : "IPv4";
  const all = Object.values(os.networkInterfaces())
    .flatMap((each) => each ?? [])
    .filter((each) => each.family === family && !each.internal && parseIp(each.address)?.range() !== "linkLocal")
    .map(({ address }) => address);
  const found = all.find(isPrivate) ?? all[0];
  if (found === undefined) {
    throw new AgentError(`this machine has only loopback ${family} addresses: say which address to advertise`);
  }
  return found;
}

function isPrivate(address: string): boolean {
  return ["private", "carrierGradeNat", "uniqueLocal"].includes(parseIp(address)?.range() ?? "");
}
