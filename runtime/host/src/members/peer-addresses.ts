/**
 * The addresses of the other members: from the log, the configuration, or other members.
 *
 * The log of a node that was down does not contain members that were added meanwhile. If one of them leads, the node
 * must accept its connection and connect to it to receive the rest of the log. So members send each other the addresses
 * in their logs.
 */

import { type Codec, list, type NodeId, type Reader, struct, text } from "@quorate/kernel";
import { type Address, formatAddress, parseAddress } from "@quorate/net";

import type { Ports } from "./announced-ports.ts";
import { addressesOf, type Configured, departureOf, isJoining } from "./membership.ts";
import type { Receiver, Transport } from "../transport/transport.ts";

interface Entry {
  readonly member: NodeId;
  readonly address: string;
}

/** Groups have lower ids. */
const CHANNEL = 1001;
const codec: Codec<readonly Entry[]> = list(struct<Entry>({ member: text, address: text }));

type Carrier = Pick<Transport, "register" | "send" | "admit">;

export interface PeerAddressesOptions {
  readonly self: NodeId;
  readonly groups: () => readonly Configured[];
  /** Addresses for members without one in the log. Port 0 stands for the announced one. */
  readonly configured: ReadonlyMap<NodeId, Address>;
  readonly ports: ReadonlyMap<NodeId, Ports>;
  /** As in `NodeOptions`. */
  readonly addressOf?: ((member: NodeId) => Address | undefined) | undefined;
}

export class PeerAddresses implements Receiver {
  private readonly options: PeerAddressesOptions;
  private readonly received = new Map<NodeId, Address>();
  private transport: Carrier | undefined;

  constructor(options: PeerAddressesOptions) {
    this.options = options;
  }

  /** Called before the transport connects. */
  attach(transport: Carrier): void {
    this.transport = transport;
    transport.register(CHANNEL, this);
  }

  /** The other members. Their addresses in this node's log take precedence over received ones. */
  get current(): ReadonlyMap<NodeId, Address> {
    const groups = this.options.groups();
    const added = [...this.received].filter(([peer]) => departureOf(peer, groups) === undefined);
    const peers = new Map([...added, ...this.own]);
    peers.delete(this.options.self);
    return peers;
  }

  /** Sends the members in this node's log. */
  sendTo(peers: Iterable<NodeId>): void {
    if (isJoining(this.options.groups())) return;
    const entries = [...this.own]
      .filter(([, { port }]) => port > 0)
      .map(([member, address]) => ({ member, address: formatAddress(address) }));
    for (const peer of peers) this.transport?.send(peer, CHANNEL, codec, entries);
  }

  accept(from: NodeId, reader: Reader): void {
    for (const { member, address } of codec.read(reader)) {
      const parsed = parseAddress(address);
      // Other members may have an outdated log.
      const isNewer = member === from || !this.received.has(member);
      if (parsed !== undefined && isNewer) this.received.set(member, parsed);
    }
    const { own } = this;
    // Members in this node's log are connected already, and another call could close their connections.
    const added = [...this.current.keys()].filter((peer) => !own.has(peer));
    for (const peer of added) this.transport?.admit(peer);
  }

  /** The members in this node's log, or in its configuration if it joins. */
  private get own(): ReadonlyMap<NodeId, Address> {
    const { groups, configured, ports, addressOf } = this.options;
    const addresses = new Map(addressesOf(groups(), configured));
    for (const [member, { host, port }] of addresses) {
      const announced = port > 0 ? port : (ports.get(member)?.["peer"] ?? 0);
      addresses.set(member, addressOf?.(member) ?? { host, port: announced });
    }
    return addresses;
  }
}
