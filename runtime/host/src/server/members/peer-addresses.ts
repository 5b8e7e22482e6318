/** Knows where the other members are: from the log, from the node's settings, or from what peers have reported. */

import type { Contact, PeerStatus } from "@quorate/consensus/admission";
import type { NodeId } from "@quorate/kernel";
import { type Address, formatAddress, parseAddress } from "@quorate/net";

import type { Ports } from "./announced-ports.ts";
import { addressesOf, type Configured, memberAddress } from "../../core/membership.ts";

export interface PeerAddressesOptions {
  readonly self: NodeId;
  readonly groups: () => readonly Configured[];
  /** The addresses from the node's settings. If a port is 0, the one that the member announces is used. */
  readonly configured: ReadonlyMap<NodeId, Address>;
  readonly ports: ReadonlyMap<NodeId, Ports>;
  /** Returns the addresses that the admission process has heard of for a node. */
  readonly reported: (member: NodeId) => Pick<PeerStatus, "address" | "latestAddress"> | undefined;
  /** Overrides a member's address: see `addressOf` in `NodeOptions`. */
  readonly addressOf?: ((member: NodeId) => Address | undefined) | undefined;
}

export class PeerAddresses {
  /** The port on which this node listens. It is what the others need to know if the settings have port 0. */
  ownPort = 0;
  private readonly options: PeerAddressesOptions;

  constructor(options: PeerAddressesOptions) {
    this.options = options;
  }

  /** The members in the node's settings. */
  get configured(): readonly Contact[] {
    return Array.from(this.options.configured, ([name, address]) => ({ name, address: formatAddress(address) }));
  }

  /** The address at which the others reach this node, if its settings say that. */
  get own(): string | undefined {
    const address = this.options.configured.get(this.options.self)!;
    return address.port === 0 || ["0.0.0.0", "::"].includes(address.host) ? undefined : formatAddress(address);
  }

  /** The members according to the logs, or to the settings while the logs name none. */
  get contacts(): readonly Contact[] {
    const { groups, configured } = this.options;
    return Array.from(addressesOf(groups(), configured), ([name, address]) => {
      return { name, address: formatAddress(this.completed(name, address)) };
    });
  }

  /**
   * Returns the addresses at which a node may be. If the log and the settings differ, either may be out of date: the
   * settings after one member has moved, and the log after the whole cluster has. So both are returned. Both are out of
   * date if the member has moved while this node was away, so a later configuration's address is returned too.
   */
  of(member: NodeId): readonly Address[] {
    const { groups, configured, reported } = this.options;
    const { address: heard = "", latestAddress } = reported(member) ?? {};
    const known = [addressesOf(groups(), configured).get(member), memberAddress(latestAddress), configured.get(member)];
    const candidates = known.some((each) => each !== undefined) ? known : [parseAddress(heard)];
    const addresses = candidates.flatMap((address) => (address ? this.completed(member, address) : []));
    return [...new Map(addresses.map((address) => [formatAddress(address), address])).values()];
  }

  private completed(member: NodeId, { host, port }: Address): Address {
    const { self, ports, reported, addressOf } = this.options;
    const announced = member === self ? this.ownPort : ports.get(member)?.["peer"];
    return (
      addressOf?.(member) ?? {
        host,
        port: port || announced || (parseAddress(reported(member)?.address ?? "")?.port ?? 0),
      }
    );
  }
}
