/**
 * Decides with which nodes this node is connected, and what each of them may use up.
 *
 * A validator is known by its key, and is named `validator:0x…`. A node with a key keeps a link to each peer whose key
 * its operator has listed, and accepts links from all validators. A link carries both directions, so one of two is
 * enough.
 *
 * Every other node is an _unknown node_, and is named by its `host:port`. A link to such a node is opened for the first
 * message, and closes when it falls silent. Unknown nodes share a bounded number of links and one {@link Budget}, while
 * each validator has a budget of its own. A consortium's validator accepts no unknown nodes, so there only its listed
 * followers use the shared one.
 */

import { MalformedInput, type NodeId } from "@quorate/kernel";
import { type Address, formatAddress } from "@quorate/net";

import { Budget } from "./budget.ts";
import type { Gossip } from "./connection.ts";
import type { Refusal } from "./handshake.ts";
import { isHostAndPort, type ListedPeer } from "./listed-peer.ts";
import { type Credentials, type Link, PeerPort, type PeerPortOptions, remoteOf } from "./peer-port.ts";

/** The node from which a message has come. */
export interface Sender {
  readonly address: NodeId;
  /** The sender's key, if it has proved one and that key is a validator's. */
  readonly validator: string | undefined;
}

export interface LinkOptions extends Pick<PeerPortOptions, "chain" | "signer" | "tls" | "warnings"> {
  readonly listed: readonly ListedPeer[];
  /** Whether this node talks to nodes that are neither validators nor listed. */
  readonly acceptsFollowers: boolean;
  /** The number of links that those nodes share. Default: 256. */
  readonly unknownMax?: number;
  /**
   * Handles a message. The time that this takes is charged to the sender's budget.
   * @throws MalformedInput to close the connection.
   */
  readonly onMessage: (from: Sender, message: Uint8Array) => void;
  /** Called when a link to a node that has proved a key has opened or closed. */
  readonly onKeysChanged?: () => void;
  /** Called when a message could not be sent, because the node cannot or may not be dialled. */
  readonly onUnreachable: (address: NodeId) => void;
  /** Called when `onMessage` has failed with another error. */
  readonly onError: (error: unknown) => void;
}

/** Encodes a message. It is called only if the message is really sent, so a dropped message costs nothing. */
type Encode = () => Uint8Array;

const VALIDATOR = "validator:";
/** The maximum size of a message, which is more than a batch of blocks needs. */
const MESSAGE_BYTES = 16 << 20;
/**
 * A faulty validator uses up its whole budget, and the chain loses that much. A correct one needs it only to catch up.
 */
const VALIDATOR_BUDGET = { share: 0.1, bytesPerSecond: 8 << 20 };
const SHARED_BUDGET = { share: 0.25, bytesPerSecond: 8 << 20 };
const UNKNOWN_MAX = 256;
/**
 * Messages are dropped while a link has this many unsent bytes. Blocks and votes for a validator may take a whole
 * message more.
 */
const UNSENT_BYTES = 1 << 20;
/**
 * The memory for all unknown nodes' incomplete and unsent messages. Beyond it, those that hold the most are
 * disconnected.
 */
const HELD_BYTES = 32 << 20;
/**
 * At most this many addresses from other nodes are dialled at once, and each has at most this many waiting messages.
 */
const WAITING_MAX = 64;
/**
 * The interval at which lost peers are dialled, and at which links between keys send an empty message as a keep-alive.
 */
const TICK_MS = 1000;
/** A link is closed after this many ticks in which nothing has arrived. Neighbours send keep-alives more often. */
const SILENT_TICKS = 15;

export function validatorName(key: string): NodeId {
  return VALIDATOR + key;
}

export class PeerLinks {
  /** The listed peers, without this node's own entry. */
  readonly listed: readonly ListedPeer[];
  /**
   * The addresses of the listed peers to which a link is kept open (CometBFT's persistent peers), because both sides
   * have keys. Others are dialled on demand.
   */
  readonly persistent: readonly NodeId[];
  private readonly options: LinkOptions;
  private readonly port: PeerPort;
  /** The open links, oldest first, each with the number of ticks for which it has been silent. */
  private readonly links = new Map<Link, number>();
  /** The link on which to send, for each name. */
  private routes: ReadonlyMap<NodeId, Link> = new Map();
  /** The addresses that are being dialled, each with the messages that wait for the link. */
  private readonly dialling = new Map<NodeId, Encode[]>();
  /** Why the last attempt to dial a listed peer has failed, by its address. */
  private readonly failures = new Map<NodeId, string>();
  /** The validators' budgets, by key. A budget outlives a link, so reconnecting gains nothing. */
  private validators: ReadonlyMap<string, Budget> = new Map();
  private readonly sharedBudget = new Budget(SHARED_BUDGET);
  /** The timer that calls `tick`. It is undefined while the node neither makes nor accepts connections. */
  private ticking: NodeJS.Timeout | undefined;
  /** The listed addresses from which a test has cut this node off. */
  private separated: readonly NodeId[] = [];
  private isClosed = false;

  constructor(options: LinkOptions) {
    this.options = options;
    this.listed = options.listed.filter(({ key }) => key === undefined || key !== options.signer?.address);
    this.persistent = this.listed.filter(({ key }) => options.signer && key).map(({ address }) => address);
    this.port = new PeerPort({
      ...options,
      refusalOf: (link) => this.refusalOf(link),
      onLink: (link) => this.add(link),
      // Only a new handshake shows whether a follower's certificate is still trusted.
      onRenewed: () => this.destroy((link) => this.isUnknown(link) && link.certifiedUntilMs < Infinity),
    });
  }

  /**
   * Starts accepting and dialling, and resolves to the bound address.
   * @param host - The host at which other nodes can reach this one.
   * @throws ListenError
   */
  async listen(address: Address, host: string): Promise<Address> {
    const bound = await this.port.listen(address);
    this.port.self = formatAddress({ host, port: bound.port });
    if (this.isClosed) await this.port.close();
    else {
      this.ticking = setInterval(() => this.tick(), TICK_MS).unref();
      this.tick();
    }
    return bound;
  }

  /** Sets the keys that count as validators'. A former validator's links become an unknown node's, or close. */
  setValidators(keys: readonly string[]): void {
    const former = this.validators;
    if (keys.length === former.size && keys.every((key) => former.has(key))) return;
    this.validators = new Map(keys.map((key) => [key, former.get(key) ?? new Budget(VALIDATOR_BUDGET)]));
    for (const link of this.links.keys()) this.receiveFrom(link);
    this.closeUnwanted();
  }

  /** Simulates a network partition for tests: keeps no link to exactly these listed peers, whichever side dials. */
  separate(addresses: readonly NodeId[]): void {
    this.separated = addresses;
    this.closeUnwanted();
  }

  /** Returns the node at the other end of the link with this name, or undefined if there is no such link. */
  senderAt(name: NodeId): Sender | undefined {
    const link = this.routes.get(name);
    return link && this.senderOf(link);
  }

  /** Returns the IP address or IPv6 network at the other end of the link with this name. */
  originAt(name: NodeId): string | undefined {
    return this.routes.get(name)?.origin;
  }

  /** Why listed peers are not connected, by their entry in the list. */
  get problems(): ReadonlyMap<ListedPeer, string> {
    const failed = this.listed.filter(({ address }) => this.failures.has(address) && !this.routes.has(address));
    return new Map(failed.map((peer) => [peer, this.failures.get(peer.address)!]));
  }

  /**
   * Sends a message to a validator or to an address, which is dialled if necessary. Delivery is not guaranteed.
   * @param gossip - What the message is about, if it is gossip, which gets only a share of the link.
   */
  send(to: NodeId, encode: Encode, gossip?: Gossip): void {
    const link = this.routes.get(to);
    if (link === undefined) return to.startsWith(VALIDATOR) ? undefined : this.dial(to, encode);
    const { connection } = link;
    const isVital = gossip === undefined && this.senderOf(link).validator !== undefined;
    if (connection.socket.writableLength >= UNSENT_BYTES + (isVital ? MESSAGE_BYTES : 0)) return;
    if (gossip === undefined) connection.send(encode());
    else connection.sendGossip(gossip, encode);
  }

  async close(): Promise<void> {
    this.isClosed = true;
    clearInterval(this.ticking);
    this.ticking = undefined;
    await this.port.close();
  }

  private dial(address: NodeId, encode?: Encode): void {
    if (this.ticking === undefined) return;
    const { acceptsFollowers, onUnreachable } = this.options;
    const messages = this.dialling.get(address) ?? [];
    if (encode !== undefined && messages.length < WAITING_MAX) messages.push(encode);
    if (this.dialling.has(address)) return;
    const listed = this.listed.find((peer) => peer.address === address);
    if (listed === undefined && !(acceptsFollowers && isHostAndPort(address) && this.dialling.size < WAITING_MAX)) {
      // Report it later, because the caller is in the middle of sending.
      return queueMicrotask(() => onUnreachable(address));
    }
    this.dialling.set(address, messages);
    void this.port.dial(listed ?? { address, key: undefined }).then((failure) => this.onDialled(address, failure));
  }

  private onDialled(address: NodeId, failure: string): void {
    const { warnings, onUnreachable } = this.options;
    const messages = this.dialling.get(address)!;
    this.dialling.delete(address);
    if (failure === "") this.failures.delete(address);
    if (this.routes.has(address)) return messages.forEach((each) => this.send(address, each));
    if (this.isClosed) return;
    if (failure !== "" && this.listed.some((peer) => peer.address === address)) {
      this.failures.set(address, failure);
      warnings.warn(address, `cannot connect to the peer at ${address}: ${failure}`);
    }
    onUnreachable(address);
  }

  private refusalOf(link: Credentials): Refusal | undefined {
    if (!this.isUnknown(link)) return undefined;
    if (!this.options.acceptsFollowers && !link.isDialled) return "followers";
    return link.certifiedUntilMs > Date.now() ? undefined : "certificate";
  }

  /** Whether a node has proved neither a validator's key nor a key that the operator has listed. */
  private isUnknown({ key }: Pick<Link, "key">): boolean {
    return key === undefined || !(this.validators.has(key) || this.listed.some((peer) => peer.key === key));
  }

  private add(given: Link): void {
    const link = { ...given, address: this.addressOf(given) };
    const { key, connection } = link;
    // A key has one accepted link. The newest wins, because the older one may be left over from before a restart.
    if (key !== undefined && !link.isDialled) this.destroy((other) => other.key === key && !other.isDialled);
    this.links.set(link, 0);
    connection.socket.once("close", () => this.forget(link));
    this.receiveFrom(link);
    this.closeUnwanted();
    this.route(link);
  }

  /**
   * An address that is listed with a key belongs to that key, whatever an accepted node says about itself. And one that
   * this node has dialled belongs to that link. Answers would otherwise go out on it, where the receiver cannot tell
   * whose they are.
   */
  private addressOf({ address, key, isDialled, connection }: Link): NodeId {
    if (isDialled) return address;
    const pinned = this.listed.filter((peer) => peer.key !== undefined);
    const own = pinned.find((peer) => peer.key === key);
    const isOwnLink = this.dialling.has(address) || this.routes.get(address)?.isDialled === true;
    const isTaken = isOwnLink || pinned.some((peer) => peer.address === address);
    return own?.address ?? (isTaken ? remoteOf(connection.socket) : address);
  }

  private senderOf({ address, key }: Link): Sender {
    return { address, validator: key !== undefined && this.validators.has(key) ? key : undefined };
  }

  private receiveFrom(link: Link): void {
    const { onMessage, onError, warnings } = this.options;
    const sender = this.senderOf(link);
    const budget = this.validators.get(sender.validator ?? "") ?? this.sharedBudget;
    link.connection.setReceiver({
      messageBytes: MESSAGE_BYTES,
      budget,
      onMessage: (message) => {
        try {
          if (message.length > 0) onMessage(sender, message);
        } catch (error) {
          if (error instanceof MalformedInput) warnings.warn(link.address, `disconnected: ${error.message}`);
          else onError(error);
          this.destroy((other) => other === link);
        }
      },
    });
  }

  private tick(): void {
    const { signer } = this.options;
    for (const [link, silent] of this.links) {
      const { connection, key } = link;
      this.links.set(link, connection.hasReceived ? 0 : silent + 1);
      connection.hasReceived = false;
      if (signer !== undefined && key !== undefined) connection.send(new Uint8Array());
    }
    this.closeUnwanted();
    for (const address of this.persistent) if (!this.routes.has(address)) this.dial(address);
  }

  /** Closes the links that are silent or no longer allowed, and those by which unknown nodes exceed their limits. */
  private closeUnwanted(): void {
    this.destroy((link) => this.links.get(link)! >= SILENT_TICKS || this.refusalOf(link) !== undefined);
    this.destroy(({ address }) => this.separated.includes(address));
    const unknown = [...this.links.keys()].filter((link) => this.isUnknown(link));
    const { unknownMax = UNKNOWN_MAX } = this.options;
    if (unknown.length > unknownMax) {
      // Take the room from the machine with the most links, so that one attacker cannot keep other followers out.
      const counts = new Map<string, number>();
      for (const { origin } of unknown) counts.set(origin, (counts.get(origin) ?? 0) + 1);
      const crowded = unknown.toSorted((a, b) => counts.get(b.origin)! - counts.get(a.origin)!);
      const excess = new Set(crowded.slice(0, unknown.length - unknownMax));
      this.destroy((link) => excess.has(link));
    }
    const others = [...this.links.keys()].filter((link) => this.senderOf(link).validator === undefined);
    let heldBytes = 0;
    const bySize = others.toSorted((a, b) => a.connection.heldBytes - b.connection.heldBytes);
    const large = new Set(bySize.filter(({ connection }) => (heldBytes += connection.heldBytes) > HELD_BYTES));
    this.destroy((link) => large.has(link));
  }

  private destroy(isUnwanted: (link: Link) => boolean): void {
    for (const link of [...this.links.keys()].filter(isUnwanted)) {
      link.connection.socket.destroy();
      this.forget(link);
    }
  }

  private forget(link: Link): void {
    if (this.links.delete(link)) this.route(link);
  }

  /**
   * Chooses the link for each name. For a key, the newest link wins. For an address, a link that this node has dialled
   * wins over one that claims it.
   */
  private route(changed: Link): void {
    const routes = new Map<NodeId, Link>();
    for (const link of this.links.keys()) {
      if (link.key !== undefined) routes.set(validatorName(link.key), link);
      if (routes.get(link.address)?.isDialled !== true) routes.set(link.address, link);
    }
    this.routes = routes;
    if (changed.key !== undefined && !this.isClosed) this.options.onKeysChanged?.();
  }
}
