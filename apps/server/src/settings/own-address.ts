/**
 * Finds mistakes in a node's own address that let it start but keep the other members from reaching it. These are only
 * warnings, because the same settings can be correct behind a proxy or a port mapping.
 */

import { isIP } from "node:net";
import { networkInterfaces } from "node:os";

import { type Address, isLoopback, isName, resolver } from "@quorate/net";

import { isAnyAddress } from "../members/members.ts";
import type { CompleteSettings } from "./node-settings.ts";

/**
 * Returns a warning for each mistake in the node's own address. Never rejects, because DNS failures are reported by the
 * code that uses the host name.
 */
export async function addressWarnings({
  name,
  host,
  cluster,
  listeners,
  peerListener,
}: Pick<CompleteSettings, "name" | "host" | "cluster" | "listeners" | "peerListener">): Promise<readonly string[]> {
  const peerListeners: readonly Pick<Address, "host">[] = listeners?.peer ?? [peerListener ?? { host }];
  const warnings = await Promise.all(peerListeners.map((each) => loopbackName(each.host)));
  const listed = cluster.find((member) => member.name === name)?.host ?? host;
  if ((listeners ?? peerListener) === undefined && !(await leadsHere(listed, host))) {
    warnings.push(
      `--cluster lists ${name} at ${listed}, but this node listens on ${host}: unless that address is forwarded here, correct --cluster on all members`,
    );
  }
  return warnings.filter((warning) => warning !== undefined);
}

/**
 * Warns if a host name resolves to a loopback address. This is common on Debian and Ubuntu, which map the machine's own
 * name to 127.0.1.1 in `/etc/hosts`.
 */
async function loopbackName(host: string): Promise<string | undefined> {
  if (isLoopback(host) || !isName(host)) return undefined;
  // If a host name resolves to several addresses, a server listens on the first.
  const [ip] = await addressesOf(host);
  if (ip === undefined || !isLoopback(ip)) return undefined;
  return `${host} resolves to ${ip} on this machine, so the node listens on loopback and other machines cannot reach it: listen on an IP address, or correct /etc/hosts`;
}

/** Whether connections to `listed` can arrive at a node that listens on `host`. True if that cannot be decided. */
async function leadsHere(listed: string, host: string): Promise<boolean> {
  if (listed === host) return true;
  if (isAnyAddress(host)) {
    // Do not check a host name. In a container, the node's own name often resolves only after the start, or resolves to
    // a service address in front of the node.
    if (isIP(listed) === 0 || isLoopback(listed)) return true;
    const interfaces = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
    return interfaces.some(({ address }) => address === listed);
  }
  const [targets, own] = await Promise.all([addressesOf(listed), addressesOf(host)]);
  return targets.length === 0 || own.length === 0 || targets.some((ip) => own.includes(ip));
}

function addressesOf(host: string): Promise<readonly string[]> {
  return resolver.addressesOf(host).catch(() => []);
}
