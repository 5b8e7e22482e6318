/**
 * Finds the host part of the address at which other members reach this one, if the options do not name it (mesh-R16).
 *
 * The list of interfaces cannot tell. An ECS task's first interface leads only to its credentials, and a machine on
 * Fly.io has IPv4 only for outgoing traffic. So a member takes the address of its own that the seeds list, or else the
 * local address of its first connection with another member, whichever of them has opened it. Until it has either, it
 * uses a provisional address.
 */

import { BlockList } from "node:net";
import { networkInterfaces } from "node:os";

import { parseAddress } from "@quorate/net";

/** Returns this machine's address among the resolved seeds, if they have one other than a loopback address. */
export function listedHost(seeds: readonly string[]): string | undefined {
  const own = externalHosts();
  return seeds.map((seed) => parseAddress(seed)!.host).find((host) => own.includes(host));
}

/**
 * Returns the first IPv4 address of `host`'s interface whose subnet contains `host`, or else `host` itself. A later
 * address in that subnet may be a floating one, which moves to another machine at a failover.
 */
export function primaryHost(host: string): string {
  const all = Object.entries(networkInterfaces()).flatMap(([label, addresses = []]) =>
    // An alias such as `eth0:1` belongs to `eth0`.
    addresses.map((each) => ({ ...each, device: label.split(":")[0] })),
  );
  const own = all.find(({ address }) => address === host);
  for (const { device, family, address, cidr } of all) {
    if (device !== own?.device || family !== "IPv4" || cidr === null) continue;
    const subnet = new BlockList();
    subnet.addSubnet(address, Number(cidr.split("/")[1]));
    if (subnet.check(host)) return address;
  }
  return host;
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
