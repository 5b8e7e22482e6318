/**
 * Keeps track of the other members' addresses, which come from the log, from the configuration, or from other members.
 *
 * A node that was down does not know the members that were added meanwhile. If one of them is now the leader, the node
 * must accept its connection and dial it in order to receive the rest of the log. That is why members send each other
 * the addresses from their logs.
 */

import { type Codec, list, type NodeId, type Reader, struct, text } from "@quorate/kernel";
import { type Address, formatAddress, parseAddress } from "@quorate/net";

import type { Ports } from "./announced-ports.ts";
import { addressesOf, type Configured, departureOf, isJoining } from "../../core/membership.ts";
import type { Receiver, Transport } from "../transport/transport.ts";

interface Entry {
  readonly member: NodeId;
  readonly address: string;
}

/** The id that marks address lists on the transport. Groups have lower ids, so it cannot collide with theirs. */
const CHANNEL = 1001;
const codec: Codec<readonly Entry[]> = list(struct<Entry>({ member: text, address: text }));

type Carrier = Pick<Transport, "register" | "send" | "admit">;

export interface PeerAddressesOptions {
  readonly self: NodeId;
  readonly groups: () => readonly Configured[];
  /**
   * The addresses from the node's settings. They are used for members that have no address in the log. If the port is
   * 0, the port that the member announces is used.
   */
  readonly configured: ReadonlyMap<NodeId, Address>;
  readonly ports: ReadonlyMap<NodeId, Ports>;
  /** Overrides a member's address: see `addressOf` in `NodeOptions`. */
  readonly addressOf?: ((member: NodeId) => Address | undefined) | undefined;
}

export class PeerAddresses implements Receiver {
  private readonly options: PeerAddressesOptions;
  private readonly received = new Map<NodeId, Address>();
  private transport: Carrier | undefined;

  constructor(options: PeerAddressesOptions) {
    this.options = options;
  }

  /** Registers with the transport. Call this before the transport connects. */
  attach(transport: Carrier): void {
    this.transport = transport;
    transport.register(CHANNEL, this);
  }

  /** The other members' addresses. An address in this node's log takes precedence over one that a peer has sent. */
  get current(): ReadonlyMap<NodeId, Address> {
    const groups = this.options.groups();
    const added = [...this.received].filter(([peer]) => departureOf(peer, groups) === undefined);
    const peers = new Map([...added, ...this.own]);
    peers.delete(this.options.self);
    return peers;
  }

  /** Sends the member addresses from this node's log to these peers. */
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
      // A peer's log may be out of date. So a peer may overwrite its own address, but not the address that we already
      // have for a third member.
      const isNewer = member === from || !this.received.has(member);
      if (parsed !== undefined && isNewer) this.received.set(member, parsed);
    }
    const { own } = this;
    // Admit only the members that are missing from this node's log. The others are connected already, and admitting
    // them again could close their connections.
    const added = [...this.current.keys()].filter((peer) => !own.has(peer));
    for (const peer of added) this.transport?.admit(peer);
  }

  /** The member addresses from this node's log, or from its configuration while it is joining. */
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
