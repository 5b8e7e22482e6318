/**
 * Finds the host part of the address at which other members reach this one, if the options do not name it (mesh-R16).
 *
 * The list of interfaces cannot tell. An ECS task's first interface leads only to its credentials, and a machine on
 * Fly.io has IPv4 only for outgoing traffic. So a member takes the address of its own that the seeds list, or else its
 * end of its first connection with another machine. Until it has either, it uses a provisional address.
 */

import { networkInterfaces } from "node:os";

import { parseAddress } from "@quorate/net";

/** Returns this machine's address among the resolved seeds, if they have one other than a loopback address. */
export function listedHost(seeds: readonly string[]): string | undefined {
  const own = externalHosts();
  return seeds.map((seed) => parseAddress(seed)!.host).find((host) => own.includes(host));
}

/** Returns the host to show while the member has not learned its own. It prefers IPv4. */
export function provisionalHost(listenHost: string): string {
  const hosts = externalHosts().filter((host) => !/^(169\.254\.|fe80:)/.test(host));
  return hosts.find((host) => !host.includes(":")) ?? (listenHost === "::" ? hosts[0] : undefined) ?? "127.0.0.1";
}

function externalHosts(): readonly string[] {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  return all.filter(({ internal }) => !internal).map(({ address }) => address);
}
