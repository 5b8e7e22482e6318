/**
 * A node's peer-to-peer overlay: the gossip process that spreads transactions and finds neighbours, and the connections
 * to those neighbours. A neighbour is a node outside the cluster. Cluster members are called peers, and are reached
 * over the cluster's own connections.
 */

import {
  ChainGossip,
  type EngineVocabulary,
  gossipCodec,
  type GossipVocabulary,
  type Hash,
  messageCodec,
} from "@quorate/blockchain";
import type { Driver, ServiceNode } from "@quorate/host";
import { type Codec, decode, demand, encode, type NodeId, union } from "@quorate/kernel";
import type { PortTls } from "@quorate/net";

import { downloadCodec, type DownloadMessage, Relay, type RelayVocabulary } from "../sync/downloads.ts";
import { crypto } from "./identity.ts";
import { NeighbourLinks } from "./neighbour-links.ts";

/** How a node takes part in the network of followers. */
export interface Following {
  /** The host name or IP address at which other nodes can reach this node's Ethereum port. */
  readonly host: string;
  /**
   * The Ethereum port addresses of the nodes to follow. It is empty for a cluster member that only accepts followers.
   */
  readonly contacts: readonly NodeId[];
}

export interface OverlayOptions {
  readonly node: ServiceNode;
  /** The group id under which the node hosts the gossip process. The relay for downloads has the next one. */
  readonly id: number;
  readonly genesis: Hash;
  /** The command-line flags that another node needs to join this chain. They appear in logs and error messages. */
  readonly flags: string;
  readonly tls: PortTls | undefined;
  readonly engine: Driver<EngineVocabulary>;
  readonly onTransactions: (from: NodeId, transactions: readonly Uint8Array[]) => void;
  readonly onDownload: (from: NodeId, message: DownloadMessage) => void;
  readonly onError: (error: unknown) => void;
}

type Packet =
  | { readonly type: "engine"; readonly message: EngineVocabulary["Message"] }
  | { readonly type: "gossip"; readonly message: GossipVocabulary["Message"] }
  | { readonly type: "download"; readonly message: DownloadMessage };

const PACKET: Codec<Packet> = union<Packet>({
  engine: [1, { message: messageCodec }],
  gossip: [2, { message: gossipCodec }],
  download: [3, { message: downloadCodec }],
});

const NO_RECORDS: Codec<never> = {
  write: () => {},
  read: () => {
    throw new Error("transactions and downloads are not persisted");
  },
};

/**
 * The types of consensus messages that nodes outside the cluster may send. Proposals and votes are accepted only from
 * cluster members.
 */
const OF_NEIGHBOURS: ReadonlySet<string> = new Set(["status", "fetch", "blocks"]);

export class Overlay {
  readonly links: NeighbourLinks;
  neighbours: readonly NodeId[] = [];
  private readonly options: OverlayOptions;
  private readonly gossip: Driver<GossipVocabulary>;
  private readonly relay: Driver<RelayVocabulary>;
  private contacts: readonly NodeId[] = [];

  constructor(options: OverlayOptions) {
    const { node, id, genesis, flags, tls, engine, onTransactions, onError } = options;
    this.options = options;
    this.links = new NeighbourLinks({
      chain: genesis,
      remedy: `start with an empty data directory and ${flags}`,
      tls,
      onMessage: (from, bytes) => this.receive(from, decode(PACKET, bytes)),
      onUnreachable: (other, reason) => {
        if (this.contacts.includes(other)) node.warnings.warn(other, `cannot follow it: ${reason}`);
        this.gossip.unreachable(other);
      },
    });
    this.gossip = node.host<GossipVocabulary>({
      group: id,
      name: "ethereum transactions",
      process: new ChainGossip(crypto),
      messages: gossipCodec,
      records: NO_RECORDS,
      sendOutside: (to, message) => this.send(to, { type: "gossip", message }),
      onOutput: (output) => {
        if (output.type === "transactions") return onTransactions(output.from, output.transactions);
        this.neighbours = output.neighbours;
        engine.request(output, () => {});
      },
      onNote: () => {},
      onError,
      stopped: "done",
    });
    this.relay = node.host<RelayVocabulary>({
      group: id + 1,
      name: "ethereum downloads",
      process: new Relay(),
      messages: downloadCodec,
      records: NO_RECORDS,
      sendOutside: (to, message) => this.send(to, { type: "download", message }),
      onOutput: (output) => options.onDownload(output.node, output.message),
      onNote: () => {},
      onError,
      stopped: "done",
    });
  }

  /** The nodes from which this node downloads the chain: the other members and its contacts. */
  get sources(): readonly NodeId[] {
    return [...this.options.node.peers.keys(), ...this.contacts];
  }

  /** Sends a request or an answer of a download, to a member or to a node outside the cluster. */
  sendDownload(node: NodeId, message: DownloadMessage): void {
    this.relay.request({ node, message }, () => {});
  }

  /**
   * Starts looking for neighbours and accepting their connections.
   * @param self - The address of this node's Ethereum port.
   */
  join(self: NodeId, contacts: readonly NodeId[]): void {
    const { node, flags } = this.options;
    this.contacts = contacts;
    this.links.open(self);
    this.gossip.request({ type: "contacts", self, contacts }, () => {});
    node.logger.info(`a follower of this node needs --follow ${self} ${flags}`);
  }

  setPeers(peers: readonly NodeId[]): void {
    this.options.engine.request({ type: "peers", peers }, () => {});
    this.gossip.request({ type: "peers", peers }, () => {});
  }

  /**
   * Gossips a transaction from the pool to other nodes.
   * @param from - The node that it came from. Leave it out for a transaction from a client.
   */
  spread(transaction: Uint8Array, from?: NodeId): void {
    const request = { type: "spread", transaction, ...(from !== undefined && { from }) } as const;
    this.gossip.request(request, () => {});
  }

  /** Sends a packet to a node outside the cluster. For a cluster member it sends nothing and returns false. */
  send(to: NodeId, packet: Packet): boolean {
    if (!this.links.reaches(to)) return false;
    this.links.send(to, encode(PACKET, packet));
    return true;
  }

  private receive(from: NodeId, packet: Packet): void {
    if (packet.type === "gossip") return this.gossip.receive(from, packet.message);
    if (packet.type === "download") return this.relay.receive(from, packet.message);
    demand(OF_NEIGHBOURS.has(packet.message.type), "only members may propose and vote");
    this.options.engine.receive(from, packet.message);
  }
}
