/**
 * A node's peer-to-peer overlay: the gossip process that spreads transactions and finds neighbours, and the routes to
 * other nodes. Proposals and votes are exchanged only between peers, which are the other validators. `PeerLinks`
 * reaches them. A neighbour is any node with which this one exchanges only blocks and transactions.
 */

import {
  RateLimiter,
  ChainGossip,
  type EngineVocabulary,
  gossipCodec,
  type GossipVocabulary,
  type Hash,
  messageCodec,
  type Signer,
} from "@quorate/blockchain";
import type { Driver, ServiceNode } from "@quorate/host";
import { type Codec, decode, demand, encode, type NodeId, text, union } from "@quorate/kernel";
import { type Address, formatAddress, type PortTls } from "@quorate/net";

import type { Gossip } from "../peers/connection.ts";
import { Founding, type FoundingOptions } from "../peers/founding.ts";
import type { ListedPeer } from "../peers/listed-peer.ts";
import { PeerLinks, type Sender, validatorName } from "../peers/peer-links.ts";
import { downloadCodec, type DownloadMessage } from "../sync/downloads.ts";
import type { ValidatorSet } from "./engines.ts";
import { isEvmVersion } from "./evm-version.ts";
import { crypto } from "./identity.ts";
import { DIGEST_LENGTH } from "./schedule.ts";

/** How a node connects to the other nodes of its chain. */
export interface Peering {
  /** Where to listen for them. */
  readonly listenAt: Address;
  /** The host name or IP address at which they can reach this node. */
  readonly host: string;
  readonly listed: readonly ListedPeer[];
  readonly acceptsFollowers: boolean;
  readonly founding: Pick<FoundingOptions, "dataDir" | "founders">;
}

export interface OverlayOptions {
  readonly node: ServiceNode;
  /** The group id under which the node hosts the gossip process. */
  readonly id: number;
  readonly genesis: Hash;
  /** The command-line flags that another node needs to join this chain. They appear in the log. */
  readonly flags: string;
  readonly peering: Peering;
  readonly signer: Signer | undefined;
  readonly state: () => ValidatorSet;
  /** The number of blocks that a minority of the founders can make before the others have begun to sign. */
  readonly earlyBlocks: number;
  /** The digest of the changes that this node's genesis file schedules. */
  readonly digest: string;
  /** The version of this node's EVM library. */
  readonly evm: string;
  /** Called when the founders have agreed that the chain is new. */
  readonly onFounded: () => void;
  readonly tls: PortTls | undefined;
  readonly engine: Driver<EngineVocabulary>;
  readonly onTransactions: (from: NodeId, transactions: readonly Uint8Array[]) => void;
  readonly onDownload: (from: NodeId, message: DownloadMessage) => void;
  readonly onError: (error: unknown) => void;
}

export type Packet =
  | { readonly type: "engine"; readonly message: EngineVocabulary["Message"] }
  | { readonly type: "gossip"; readonly message: GossipVocabulary["Message"] }
  | { readonly type: "download"; readonly message: DownloadMessage }
  /** The sender's operator has said that the chain is new, and the sender has no blocks. */
  | { readonly type: "founding" }
  /**
   * The digest of the sender's schedule. A `schedule` packet asks for the receiver's in a `scheduleReply`. A further
   * `scheduleReply` has the version of the EVM library in place of the digest. Earlier releases ignore that text
   * because of its length, whereas they would close the link after a packet of an unknown type.
   */
  | { readonly type: "schedule"; readonly digest: string }
  | { readonly type: "scheduleReply"; readonly digest: string };

export const PACKET: Codec<Packet> = union<Packet>({
  engine: [1, { message: messageCodec }],
  gossip: [2, { message: gossipCodec }],
  download: [3, { message: downloadCodec }],
  founding: [4, {}],
  schedule: [5, { digest: text }],
  scheduleReply: [6, { digest: text }],
});

const NO_RECORDS: Codec<never> = {
  write: () => {},
  read: () => {
    throw new Error("transactions are not persisted");
  },
};

/** The types of consensus messages that every node may send. All others are accepted only from validators. */
const OPEN_TO_ALL: ReadonlySet<string> = new Set(["status", "fetch", "blocks"]);
/** The types of gossip messages that concern transactions. All others maintain the neighbours. */
const TRANSACTION_GOSSIP: ReadonlySet<string> = new Set(["announce", "want", "transactions"]);
/**
 * The types of gossip messages that a node passes on to its neighbours. It takes only a few from each sender, because
 * each can make several nodes open connections.
 */
const FORWARDED: ReadonlySet<string> = new Set(["join", "forwardJoin", "shuffle"]);
const FORWARDED_PER_SECOND = 10;
/** How often a founder without blocks looks for the marker file of `quorate init`. */
const FOUNDING_MS = 200;

type Claims = Map<NodeId, readonly [peer: string, text: string]>;

export class Overlay {
  neighbours: readonly NodeId[] = [];
  readonly founding: Founding;
  private readonly options: OverlayOptions;
  private readonly links: PeerLinks;
  private readonly gossip: Driver<GossipVocabulary>;
  /** The keys of the other validators. It is empty unless this node is a validator itself. */
  private others: readonly string[] = [];
  private readonly forwarded = new RateLimiter(FORWARDED_PER_SECOND);
  /** The latest schedule digests of validators and listed peers, by the name of the link on which they came. */
  private readonly schedules: Claims = new Map();
  /** The version of the EVM library that each peer has last reported. */
  private readonly evms: Claims = new Map();
  private awaitingInit: NodeJS.Timeout | undefined;

  constructor(options: OverlayOptions) {
    const { node, id, genesis, tls, engine, peering, onTransactions, onError } = options;
    this.options = options;
    this.links = new PeerLinks({
      ...peering,
      chain: genesis,
      signer: options.signer,
      tls,
      warnings: node.warnings,
      onMessage: (from, bytes) => this.receive(from, decode(PACKET, bytes)),
      onKeysChanged: () => this.updatePeers(),
      onUnreachable: (other) => this.gossip.unreachable(other),
      onError,
    });
    this.founding = this.createFounding();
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
  }

  private createFounding(): Founding {
    const { node, peering, signer, state, earlyBlocks, onFounded } = this.options;
    return new Founding({
      ...peering.founding,
      self: signer?.address,
      hasPeers: this.contacts.length > 0,
      hasBlocks: () => state().height > earlyBlocks,
      announce: () => this.others.forEach((key) => this.send(validatorName(key), { type: "founding" })),
      onAgreed: onFounded,
      warn: (text) => node.warnings.warn(node.name, text),
    });
  }

  private get contacts(): readonly NodeId[] {
    return this.links.listed.map(({ address }) => address);
  }

  /** For each peer, whether this node is connected to it. */
  get peers(): ReadonlyMap<NodeId, boolean> {
    return new Map(this.others.map(validatorName).map((name) => [name, this.links.senderAt(name) !== undefined]));
  }

  /** The number of peers and neighbours to which this node is connected. */
  get connections(): number {
    const peers = [...this.peers].flatMap(([peer, isUp]) => (isUp ? [peer] : []));
    return new Set([...peers, ...this.neighbours.map((address) => this.nameAt(address))]).size;
  }

  /**
   * The nodes from which this node downloads the chain. They are those that its operator has listed, under names that
   * never change, or else its peers. Nodes that are down count too, so that this node does not rely only on the first
   * one that answers.
   */
  get sources(): readonly NodeId[] {
    return this.contacts.length > 0 ? this.contacts : [...this.peers.keys()];
  }

  /**
   * Returns the IP address of an unknown node, or "" if it has left. Returns undefined for a peer and for a node in
   * `--peers`.
   */
  originOf(node: NodeId): string | undefined {
    if (this.peers.has(node) || this.contacts.includes(node)) return undefined;
    return this.links.originAt(node) ?? "";
  }

  /** Says why this node is not connected to a listed peer or to another validator, by that node's entry or key. */
  get linkProblems(): Readonly<Record<string, string>> {
    const { links } = this;
    const failed = [...links.problems].filter(([{ key = "" }]) => links.senderAt(validatorName(key)) === undefined);
    const unlisted = this.others.filter((key) => {
      return links.senderAt(validatorName(key)) === undefined && !links.listed.some((peer) => peer.key === key);
    });
    return Object.fromEntries([
      ...failed.map(
        ([{ key, address }, reason]) => [key === undefined ? address : `${key}@${address}`, reason] as const,
      ),
      ...unlisted.map((key) => [key, "this validator is not in --peers, and has not connected by itself"] as const),
    ]);
  }

  /**
   * The digests that the connected validators and listed peers claim for their schedules, by their keys or else their
   * addresses.
   */
  get digests(): ReadonlyMap<string, string> {
    return this.ofConnected(this.schedules);
  }

  /** The connected validators and listed peers that claim another version of the EVM library. */
  get otherEvms(): readonly string[] {
    return [...this.ofConnected(this.evms)].flatMap(([peer, evm]) => (evm === this.options.evm ? [] : [peer]));
  }

  private ofConnected(claims: Claims): ReadonlyMap<string, string> {
    for (const name of claims.keys()) if (this.links.senderAt(name) === undefined) claims.delete(name);
    return new Map(claims.values());
  }

  /** Exchanges schedules and the versions of the EVM library over the links that are kept open anyway. */
  compareSchedules(): void {
    const { links, options } = this;
    const listed = this.contacts.filter((each) => links.persistent.includes(each) || this.neighbours.includes(each));
    const names = [...this.others.map(validatorName), ...listed.map((address) => this.nameAt(address))];
    for (const name of new Set(names)) {
      if (links.senderAt(name) !== undefined)
        links.send(name, () => encode(PACKET, { type: "schedule", digest: options.digest }));
    }
  }

  /** See {@link PeerLinks.separate}. */
  separate(addresses: readonly NodeId[]): void {
    this.links.separate(addresses);
  }

  /**
   * Starts connecting to other nodes. Resolves to the address at which this node accepts them.
   * @throws ListenError
   */
  async listen(): Promise<Address> {
    const { node, flags, peering } = this.options;
    this.updatePeers();
    if (this.founding.poll()) {
      this.awaitingInit = setInterval(() => this.founding.poll() || clearInterval(this.awaitingInit), FOUNDING_MS);
    }
    const bound = await this.links.listen(peering.listenAt, peering.host);
    const self = formatAddress({ host: peering.host, port: bound.port });
    // The persistent links take no part in the search for neighbours, so that no unknown node's gossip or address
    // travels on them.
    const contacts = this.contacts.filter((address) => !this.links.persistent.includes(address));
    this.gossip.request({ type: "contacts", self, contacts }, () => {});
    if (peering.acceptsFollowers) node.logger.info(`a follower of this node needs --peers ${self} ${flags}`);
    return bound;
  }

  async close(): Promise<void> {
    clearInterval(this.awaitingInit);
    await this.links.close();
  }

  /**
   * Tells the engine and the gossip process who their peers are. Call it with each new head, which may have other
   * validators.
   */
  updatePeers(): void {
    const { engine, signer, state } = this.options;
    // Accounts without power count too, because a jailed validator has to reach the others to be released.
    const { admitted } = state();
    const self = signer?.address ?? "";
    this.others = admitted.includes(self) ? admitted.filter((key) => key !== self) : [];
    this.links.setValidators(admitted);
    const peers = [...this.peers.keys()];
    engine.request({ type: "peers", peers }, () => {});
    // A validator and its follower are always neighbours, because their link is the public's only way to the chain.
    const pinned = this.links.persistent.filter((name) => this.links.senderAt(name) && this.nameAt(name) === name);
    this.gossip.request({ type: "peers", peers, pinned }, () => {});
  }

  /**
   * Gossips a transaction from the pool to other nodes.
   * @param from - The node that it came from. Leave it out for a transaction from a client.
   */
  spread(transaction: Uint8Array, from?: NodeId): void {
    const request = { type: "spread", transaction, ...(from !== undefined && { from }) } as const;
    this.gossip.request(request, () => {});
  }

  /** Sends a packet to a peer or to an address. Delivery is not guaranteed. */
  send(to: NodeId, packet: Packet): void {
    // Two peers may also be neighbours. They tell each other about blocks and transactions only once, as peers.
    if (this.goesByAddress(packet, to) || this.nameAt(to) === to) {
      this.links.send(to, () => encode(PACKET, packet), gossipIn(packet));
    }
  }

  /**
   * Handles a packet from another node.
   * @throws MalformedInput
   */
  private receive(sender: Sender, packet: Packet): void {
    if (packet.type === "schedule" || packet.type === "scheduleReply") {
      return this.onSchedule(sender, packet.digest, packet.type === "schedule");
    }
    demand(isWellFormed(packet), "a vote is for a block's hash or for nil");
    if (packet.type === "gossip" && FORWARDED.has(packet.message.type)) {
      const [now, name] = [performance.now(), sender.validator ?? sender.address];
      if (this.forwarded.waitMs(now, name) > 0) return;
      this.forwarded.spend(now, name, 1);
    }
    const from = this.goesByAddress(packet, sender.address) ? sender.address : this.nameOf(sender);
    if (packet.type === "gossip") this.gossip.receive(from, packet.message);
    else if (packet.type === "download") this.options.onDownload(from, packet.message);
    else if (packet.type === "founding") this.founding.onAnnounced(sender.validator ?? "");
    // A vote from a non-validator is dropped, but is not a fault. Its sender may be a block ahead of this node, and
    // have become a validator in that block.
    else if (OPEN_TO_ALL.has(packet.message.type) || this.mayVote(sender)) {
      this.options.engine.receive(from, packet.message);
    }
  }

  private onSchedule({ address, validator }: Sender, claim: string, isRequest: boolean): void {
    const { node, digest, evm } = this.options;
    const name = validator === undefined ? address : validatorName(validator);
    for (const own of isRequest ? [digest, evm] : []) {
      this.links.send(name, () => encode(PACKET, { type: "scheduleReply", digest: own }));
    }
    // An address that is listed with a key carries only that key's link, also after the key has stopped validating.
    const listed = this.links.listed.find((each) => each.address === address);
    const peer = validator ?? listed?.key ?? listed?.address;
    const isEvm = isEvmVersion(claim);
    if (peer === undefined || (!isEvm && claim.length !== DIGEST_LENGTH)) return;
    const claims = isEvm ? this.evms : this.schedules;
    for (const [other, [known]] of claims) if (known === peer) claims.delete(other);
    claims.set(name, [peer, claim]);
    if (claim === digest || claim === evm) return;
    const difference = isEvm
      ? `executes blocks with ${claim}, but this node with ${evm}`
      : "has other transitions or another osakaTime in its genesis file than this node";
    node.warnings.warn(peer, `${peer} ${difference}`);
  }

  /** Whether a packet names the other node by its address even if that is a peer, as neighbours and sources do. */
  private goesByAddress(packet: Packet, address: NodeId): boolean {
    if (packet.type === "download") return this.contacts.includes(address);
    return gossipIn(packet) === "neighbours";
  }

  private mayVote({ validator }: Sender): boolean {
    return validator !== undefined && this.options.state().validators.some(({ address }) => address === validator);
  }

  /** Returns the name under which the engine knows a node: a peer's key, or anybody else's address. */
  private nameOf({ address, validator }: Sender): NodeId {
    return validator !== undefined && this.others.includes(validator) ? validatorName(validator) : address;
  }

  private nameAt(name: NodeId): NodeId {
    const sender = this.links.senderAt(name);
    return sender?.validator !== undefined && this.others.includes(sender.validator) ? this.nameOf(sender) : name;
  }
}

/** The engine only bounds the length of a vote's hash, because it does not know this chain's format of hashes. */
function isWellFormed(packet: Packet): boolean {
  if (packet.type !== "engine" || packet.message.type !== "votes") return true;
  return packet.message.votes.every(({ hash }) => /^(0x[0-9a-f]{64})?$/.test(hash));
}

function gossipIn(packet: Packet): Gossip | undefined {
  if (packet.type !== "gossip") return undefined;
  return TRANSACTION_GOSSIP.has(packet.message.type) ? "transactions" : "neighbours";
}
