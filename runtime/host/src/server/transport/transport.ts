/**
 * The TCP (or mutual TLS) connections between the nodes of a cluster, which all of a node's processes share. Each pair
 * of nodes has two connections: a node sends on the one that it dialled, and receives on the one that it accepted.
 * Every frame carries the id of the group that should receive it.
 *
 * Urgent messages such as heartbeats (kernel K22) are the exception. A node sends them on the connection that it
 * accepted, where no data is queued ahead of them. A heartbeat travels on one connection and its answer on the other,
 * so the failure of either connection is still noticed.
 */

import net from "node:net";
import tls from "node:tls";

import { type Codec, decode, MalformedInput, type NodeId, Reader, uint, Writer } from "@quorate/kernel";
import {
  type Address,
  beginFrame,
  checkServerIdentity,
  endFrame,
  formatAddress,
  FramedConnection,
  type Incoming,
  lengthPrefixed,
  netOptions,
  type PeerWarnings,
  Port,
  RenewableTls,
  REVOKED,
  SharedBudget,
  type Turn,
} from "@quorate/net";

import type { Departure } from "../../core/membership.ts";
import { givenName } from "../members/reused-name.ts";
import { checkIdentity, type HostTls, isHostTls, mutualTls, type PeerTls } from "./certificates.ts";
import {
  type Answer,
  answerCodec,
  HANDSHAKE_BYTES,
  HANDSHAKE_MS,
  helloCodec,
  type Identity,
  judge,
  type KnownDisks,
  MAGIC,
  NEWEST_VERSION,
  type Refused,
} from "./handshake.ts";
import { Link, POSITION, positionCodec, URGENT } from "./link.ts";
import { isLogin, loginFrame, type PeerLogin, WRONG_LOGIN } from "./login.ts";
import { dispatch, type PeerPort } from "./peer-port.ts";
import { differencesOf, type SharedSetting } from "./shared-settings.ts";

/** Handles the messages for one group. */
export interface Receiver {
  /** @throws MalformedInput if `reader` holds no message. */
  accept(from: NodeId, reader: Reader): void;
}

export interface TransportOptions {
  readonly identity: Identity;
  /** Returns the settings to compare with a peer. Called for each handshake. */
  readonly settings: () => readonly SharedSetting[];
  /** If this cluster was created by disaster recovery, the ids of the clusters that it replaced. */
  readonly formerClusters?: readonly string[] | undefined;
  readonly listen: Address | PeerPort;
  /** All other members. */
  readonly peers: Iterable<NodeId>;
  /** The address of a member. Called before each attempt to connect, since the port may become known later. */
  readonly addressOf: (peer: NodeId) => Address | undefined;
  readonly known: KnownDisks;
  /** Returns the position of the last durable record in this node's log. */
  readonly durablePosition: () => number;
  /** Whether the removal of a former member is committed. */
  readonly departure: (node: NodeId) => Departure;
  readonly turn: Turn;
  readonly tls?: PeerTls | HostTls | undefined;
  /** Maximum length of a frame from a peer, in bytes. */
  readonly frameBytes: number;
  readonly onPeer: (peer: NodeId, state: "up" | "down" | "unreachable") => void;
  /** Called when a peer has received part of a backlog of data, which shows that its link is slow but alive. */
  readonly onArriving?: (peer: NodeId) => void;
  readonly onRefused: (peer: NodeId, answer: Refused) => void;
  /** Logs failed handshakes and connections that were closed because of malformed input. */
  readonly warnings: PeerWarnings;
}

/**
 * The address used for a member whose real one is unknown, such as one that has not started yet. Nothing listens on it.
 */
const UNKNOWN: Address = { host: "127.0.0.1", port: 0 };
/** Time limit for receiving one frame. A large message may take minutes on a slow connection. */
const FRAME_MS = 300_000;
/** How often this node sends its durable log position to its peers, if the position has changed. */
const POSITION_MS = 100;
/**
 * As a sign of life, the log position is sent after this many intervals of `POSITION_MS` even if it has not changed.
 */
const QUIET_INTERVALS = 10;
/** After a certificate renewal, the reconnections are spread over this period. */
const RENEWAL_MS = 30_000;

export class Transport {
  private readonly known: Map<NodeId, Link> = new Map();
  /** Counters for the node's metrics. */
  receivedMessages = 0;
  receivedBytes = 0;

  private options: TransportOptions;
  private readonly receivers = new Map<number, Receiver>();
  private certificates: PeerTls | HostTls | undefined;
  /** The TLS configuration of the listening port. */
  private readonly tls: RenewableTls | undefined;
  private readonly peerPort: PeerPort;
  private readonly port: Port;
  /** The incoming connections, each with the name of the peer that dialled it. */
  private readonly inbound = new Map<FramedConnection<Uint8Array>, NodeId>();
  /** The newest incoming connection from each peer. Urgent messages are sent on it. */
  private readonly latest = new Map<NodeId, FramedConnection<Uint8Array>>();
  private readonly urgent = new Writer();
  /** The peers from which a test has partitioned this node. All messages to and from them are dropped. */
  private separated: ReadonlySet<NodeId> = new Set();
  private reporting: NodeJS.Timeout | undefined;
  private reportedPosition = 0;
  private quietIntervals = 0;
  private connecting = false;
  private closed = false;
  /**
   * The memory budget for partly received messages from all peers. It is separate, so that clients on other ports
   * cannot use it up.
   */
  private readonly incomplete = new SharedBudget(256 << 20);

  constructor(options: TransportOptions) {
    this.options = options;
    const { warnings, listen } = options;
    this.peerPort = "listeners" in listen ? listen : { listeners: [listen] };
    this.certificates = options.tls;
    const atPort = this.peerPort.tls ?? (options.tls && mutualTls(options.tls));
    this.tls = atPort && new RenewableTls(atPort);
    this.port = new Port({
      onConnection: (incoming) => dispatch(incoming, this.accept.bind(this), this.peerPort.onHttp),
      tls: this.tls,
      limits: { handshakeMs: HANDSHAKE_MS },
      warnings,
    });
    for (const peer of options.peers) this.known.set(peer, this.link(peer));
  }

  /** What this node presents in its handshakes. */
  get identity(): Identity {
    return this.options.identity;
  }

  /** Connections to the other members. */
  get links(): ReadonlyMap<NodeId, Link> {
    return this.known;
  }

  /** The last error of each link that is down. */
  get problems(): ReadonlyMap<NodeId, string> {
    const links = [...this.known];
    return new Map(links.flatMap(([peer, { problem }]) => (problem ? [[peer, problem]] : [])));
  }

  /**
   * Messages about mismatches with running peers: one for each differing setting, and one for each peer with an
   * incompatible release.
   */
  get differences(): readonly string[] {
    return [...this.known].flatMap(([peer, link]) => this.differencesTo(peer, link));
  }

  /**
   * Adds a peer, so that this node dials it and accepts its connections. A known peer is redialled if its address has
   * changed and it is not connected.
   */
  admit(peer: NodeId): void {
    const before = this.known.get(peer);
    const { host, port } = this.options.addressOf(peer) ?? UNKNOWN;
    if (before?.address.host === host && before.address.port === port) return;
    // Keep a working connection to the peer's old address. The peer may not move until the address change is committed,
    // and the commit may need that peer's vote.
    if (before?.isUp === true) return;
    before?.close();
    const link = this.link(peer);
    this.known.set(peer, link);
    if (this.connecting && !this.closed) link.open();
  }

  /**
   * Closes the connections to all peers except `members`.
   *
   * A removed peer's incoming connections stay open until its removal is committed. They are then closed, so that the
   * peer reconnects and learns of its removal in the handshake, in case it missed the log entry.
   */
  retain(members: ReadonlyMap<NodeId, unknown>): void {
    for (const [peer, link] of this.known) {
      if (members.has(peer)) continue;
      link.close();
      this.known.delete(peer);
    }
    for (const [connection, from] of this.inbound) {
      if (!members.has(from) && this.options.departure(from) === "certain") connection.destroy();
    }
  }

  /**
   * Switches to new certificates, and closes the connections to peers whose certificate is revoked. Connections that
   * use this node's old certificate are replaced at random times. Otherwise they would all end at once when it expires,
   * which can cause an election.
   */
  renewTls(certificates: PeerTls | HostTls | undefined, ofPort?: PeerPort["tls"]): void {
    const isNew = certificates?.cert !== this.certificates?.cert;
    this.certificates &&= certificates ?? this.certificates;
    const atPort = ofPort ?? (certificates && mutualTls(certificates));
    if (atPort !== undefined) this.tls?.renew(atPort);
    for (const link of this.known.values()) {
      if (link.check() && isNew) link.reconnectAfter(Math.random() * RENEWAL_MS);
    }
  }

  /** Switches to a new identity. All connections are replaced, because their handshakes presented the old one. */
  changeIdentity(identity: Identity): void {
    this.options = { ...this.options, identity };
    for (const connection of this.inbound.keys()) connection.destroy();
    for (const [peer, former] of this.known) {
      former.close();
      const link = this.link(peer);
      this.known.set(peer, link);
      if (!this.closed) link.open();
    }
  }

  /** Sets the receiver of the messages of a group. */
  register(group: number, receiver: Receiver): void {
    this.receivers.set(group, receiver);
  }

  unregister(group: number): void {
    this.receivers.delete(group);
  }

  /** Resolves to the address of the first listener. @throws ListenError */
  async listen(): Promise<Address> {
    const addresses: Address[] = [];
    for (const each of this.peerPort.listeners) addresses.push(await this.port.listen(each));
    return addresses[0] ?? UNKNOWN;
  }

  /** Dials the other members. */
  connect(): void {
    this.connecting = true;
    this.reporting = setInterval(() => this.reportPosition(), POSITION_MS).unref();
    for (const link of this.known.values()) link.open();
  }

  /** Simulates a partition for tests: drops all messages to and from exactly these peers. */
  separate(peers: ReadonlySet<NodeId>): void {
    this.separated = peers;
  }

  send<M>(to: NodeId, group: number, codec: Codec<M>, message: M, isUrgent = false): void {
    const link = this.links.get(to);
    if (link === undefined || this.separated.has(to)) return;
    const accepted = isUrgent && link.isUp ? this.latest.get(to) : undefined;
    if (accepted === undefined) return link.send(group, codec, message);
    const { urgent } = this;
    urgent.length = 0;
    const start = beginFrame(urgent);
    urgent.byte(URGENT);
    uint.write(urgent, group);
    codec.write(urgent, message);
    endFrame(urgent, start);
    if (urgent.length > HANDSHAKE_BYTES) link.send(group, codec, message);
    else link.count(urgent.length, accepted.offer(urgent.view()));
  }

  async close(): Promise<void> {
    this.closed = true;
    clearInterval(this.reporting);
    for (const link of this.links.values()) link.close();
    for (const connection of this.inbound.keys()) connection.destroy();
    await this.port.close();
  }

  /**
   * Sends this node's durable position to all peers, so that they can detect an older copy of its disk (kernel K21).
   */
  private reportPosition(): void {
    const position = this.options.durablePosition();
    if (position === this.reportedPosition && ++this.quietIntervals < QUIET_INTERVALS) return;
    this.quietIntervals = 0;
    this.reportedPosition = position;
    for (const connection of this.inbound.keys()) connection.offer(positionFrame(position, connection));
  }

  private differencesTo(peer: NodeId, { answer }: Link): readonly string[] {
    const { identity, settings } = this.options;
    if (answer?.type === "welcome") {
      return differencesOf([identity.node, settings()], [peer, answer.settings]);
    }
    return answer?.reason === "settings" || answer?.reason === "version" ? [answer.text] : [];
  }

  private get login(): PeerLogin | undefined {
    return isHostTls(this.certificates) ? this.certificates.login : undefined;
  }

  private link(peer: NodeId): Link {
    const { identity: own, settings, known, turn } = this.options;
    const { addressOf, onPeer, onRefused, warnings } = this.options;
    const link = new Link({
      peer,
      own,
      settings,
      login: () => this.login,
      known,
      turn,
      warnings,
      addressOf: () => addressOf(peer) ?? UNKNOWN,
      dial: (address, attempt, connected) => {
        const { certificates } = this;
        const target = { ...netOptions(address), ...attempt.options };
        if (certificates === undefined) return net.connect(target, connected);
        const byName = isHostTls(certificates) ? {} : { servername: givenName(peer), checkServerIdentity };
        return tls.connect({ ...certificates, ...target, ...byName }, connected);
      },
      faultOf: (socket) => (this.tls?.refuses(socket) === true ? REVOKED : undefined),
      onArriving: () => this.options.onArriving?.(peer),
      onUp: () => {
        for (const difference of this.differencesTo(peer, link)) warnings.warn(peer, difference);
        onPeer(peer, "up");
      },
      onMessage: (body) => this.receive(peer, body),
      onDown: (refused) => onPeer(peer, refused ? "unreachable" : "down"),
      onFault: (fault) => {
        warnings.warn(peer, `cannot communicate with it at ${formatAddress(link.address)}: ${fault}`);
      },
      onRefused: (answer) => onRefused(peer, answer),
    });
    return link;
  }

  private accept(incoming: Incoming): void {
    let from: NodeId | undefined;
    let awaitedLogin = this.login;
    const connection = new FramedConnection(incoming, {
      decode: (reader, frameBytes) => {
        return lengthPrefixed(reader, from === undefined ? HANDSHAKE_BYTES : frameBytes);
      },
      frameBytes: this.options.frameBytes,
      frameMs: FRAME_MS,
      incomplete: this.incomplete,
      onFrame: (body, done) => {
        if (awaitedLogin !== undefined) {
          if (!isLogin(awaitedLogin, incoming.socket, "dialler", body)) {
            throw new MalformedInput(WRONG_LOGIN);
          }
          connection.send(loginFrame(awaitedLogin, incoming.socket, "acceptor"));
          awaitedLogin = undefined;
        } else if (from === undefined) from = this.greet(incoming, connection, body);
        else this.receive(from, body);
        done();
      },
      turn: this.options.turn,
      warnings: this.options.warnings,
      onClose: () => {
        this.inbound.delete(connection);
        if (from !== undefined && this.latest.get(from) === connection) this.latest.delete(from);
      },
    });
  }

  /** Answers a hello. Returns its sender if it was accepted. */
  private greet({ socket }: Incoming, connection: FramedConnection<Uint8Array>, body: Uint8Array): NodeId | undefined {
    const hello = decode(helloCodec, body);
    if (hello.magic.length !== MAGIC.length || !hello.magic.every((byte, i) => byte === MAGIC[i])) {
      throw new MalformedInput("not a Quorate node");
    }
    const { identity, formerClusters, known, departure } = this.options;
    const settings = this.options.settings();
    const isProven = socket instanceof tls.TLSSocket && this.peerPort.tls === undefined;
    const members = new Set(this.known.keys());
    const { certificates } = this;
    const { node } = hello.identity;
    const host = this.options.addressOf(node)?.host;
    // If certificates are issued to hosts, a node without a known address cannot be authenticated. Treat it as a
    // non-member, so that `judge` rejects it and tells it whether it was removed.
    if (isHostTls(certificates) && host === undefined) members.delete(node);
    // Check the certificate only if the hello is meant for this node. A dialler that reached the wrong node should be
    // told that, and not that its certificate is unknown.
    const isMeant = hello.to === identity.node && hello.identity.cluster === identity.cluster;
    const refused =
      (isProven && isMeant ? checkIdentity(socket, node, host, certificates) : undefined) ??
      judge(hello, { own: identity, settings, formerClusters, members, known, departure, isProven });
    const answer: Answer = refused ?? { type: "welcome", version: NEWEST_VERSION, identity, settings };
    connection.send(framed(answerCodec, answer));
    if (refused !== undefined) {
      this.options.warnings.warn(hello.identity.node, refused.text);
      // The connecting node has presented an outdated disk, and will stop after this refusal. Dial it at once, while it
      // still runs, to record that fact. Without TLS, this node only trusts what it learns on connections that it
      // dialled itself.
      if (refused.reason === "outdatedDirectory") this.known.get(node)?.retryNow();
      connection.close();
      return undefined;
    }
    this.inbound.set(connection, hello.identity.node);
    this.latest.set(hello.identity.node, connection);
    // Send the current log position at once, because the handshake only carried the position from when this node
    // started.
    connection.send(positionFrame(this.options.durablePosition(), connection));
    return hello.identity.node;
  }

  private receive(from: NodeId, body: Uint8Array): void {
    if (this.separated.has(from)) return;
    this.receivedBytes += body.length;
    const reader = new Reader(body);
    const receiver = this.receivers.get(uint.read(reader));
    this.receivedMessages++;
    // The peer may have groups that this node does not host.
    receiver?.accept(from, reader);
  }
}

function positionFrame(position: number, { readBytes }: FramedConnection<Uint8Array>): Uint8Array {
  return framed(positionCodec, { position, readBytes }, POSITION);
}

function framed<T>(codec: Codec<T>, value: T, tag?: number): Uint8Array {
  const writer = new Writer();
  const start = beginFrame(writer);
  if (tag !== undefined) writer.byte(tag);
  codec.write(writer, value);
  endFrame(writer, start);
  return writer.finish();
}
