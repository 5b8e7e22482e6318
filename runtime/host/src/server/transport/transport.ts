/**
 * The TCP (or mutual TLS) connections between the nodes of a cluster, which all of a node's processes share. Each pair
 * of nodes has two connections: a node sends on the one that it dialled, and receives on the one that it accepted.
 * Every frame carries the id of the group that should receive it.
 *
 * Urgent messages such as heartbeats (kernel K22) are the exception. A node sends them on the connection that it
 * accepted, where no data is queued ahead of them. A heartbeat travels on one connection and its answer on the other,
 * so the failure of either connection is still noticed.
 *
 * Any node with a valid certificate may connect, but at first only the admission process hears from it. The other
 * processes get the messages of the one run of each member that the admission process has accepted.
 */

import net from "node:net";
import tls from "node:tls";

import { givenName, type PeerStatus } from "@quorate/consensus/admission";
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

import { ADMISSION } from "../../core/hosted-admission.ts";
import { checkIdentity, type HostTls, isHostTls, mutualTls, type PeerTls } from "./certificates.ts";
import {
  type Answer,
  answerCodec,
  HANDSHAKE_BYTES,
  HANDSHAKE_MS,
  helloCodec,
  type Identity,
  checkHello,
  MAGIC,
  NEWEST_VERSION,
  type Refused,
  REPORT_BYTES,
} from "./handshake.ts";
import { Link, RECEIPT, URGENT } from "./link.ts";
import { isLogin, loginFrame, type PeerLogin, WRONG_LOGIN } from "./login.ts";
import { dispatch, type PeerPort } from "./peer-port.ts";
import { differencesOf, type SharedSetting } from "./shared-settings.ts";

/** Handles the messages for one group. */
export interface Receiver {
  /** @throws MalformedInput if `reader` holds no message. */
  accept(from: NodeId, reader: Reader): void;
}

/** Says with which run of a peer the processes may exchange messages. */
type Gate = Pick<PeerStatus, "run" | "isOpen"> & Partial<Pick<PeerStatus, "mismatch">>;

/** A connection that another node has dialled, after its handshake. */
interface Inbound extends Identity {
  readonly connection: FramedConnection<Uint8Array>;
  /** Returns the reason why the node's certificate does not prove its name, if it does not. */
  readonly certificateFault: () => string | undefined;
  /**
   * Whether the node has meant to reach this one. Otherwise it takes this connection for another member's, and ignores
   * ours.
   */
  readonly isForThisNode: boolean;
  /** Whether the node was ever accepted on this connection. Its certificate is then known to be right. */
  wasAccepted: boolean;
  /** How many bytes had been read at the last receipt. */
  receipt: number;
}

export interface TransportOptions {
  readonly identity: Identity;
  /** Returns the settings to compare with a peer. Called for each handshake. */
  readonly settings: () => readonly SharedSetting[];
  readonly listen: Address | PeerPort;
  /**
   * The addresses at which a node may be, or none if they are unknown. Called before each attempt to connect, since the
   * port may become known later.
   */
  readonly addressesOf: (peer: NodeId) => readonly Address[];
  /** Returns what the admission process has decided about a peer. Call {@link Transport.update} when that changes. */
  readonly gateOf: (peer: NodeId) => Gate | undefined;
  readonly turn: Turn;
  readonly tls?: PeerTls | HostTls | undefined;
  /** Maximum length of a frame from a peer, in bytes. */
  readonly frameBytes: number;
  /**
   * Called when a link is `connected`, so that it carries the admission's messages, `up` for all messages, or neither.
   */
  readonly onPeer: (peer: NodeId, state: "connected" | "up" | "down" | "unreachable") => void;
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
/** How often this node sends a receipt on a connection from which it has read at least `RECEIPT_BYTES`. */
const RECEIPT_MS = 100;
const RECEIPT_BYTES = 2048;
/** As a sign of life, every connection gets a receipt after this many intervals of `RECEIPT_MS`. */
const QUIET_INTERVALS = 10;
/** After a certificate renewal, the reconnections are spread over this period. */
const RENEWAL_MS = 30_000;

export class Transport {
  private readonly known: Map<NodeId, Link> = new Map();
  /** Counters for the node's metrics. */
  receivedMessages = 0;
  receivedBytes = 0;

  private readonly options: TransportOptions;
  private readonly receivers = new Map<number, Receiver>();
  private certificates: PeerTls | HostTls | undefined;
  /** The TLS configuration of the listening port. */
  private readonly tls: RenewableTls | undefined;
  private readonly peerPort: PeerPort;
  private readonly port: Port;
  private readonly inbound = new Set<Inbound>();
  /** The newest incoming connection from each peer's accepted run. Urgent messages are sent on it. */
  private readonly latest = new Map<NodeId, Inbound>();
  private readonly urgent = new Writer();
  /** The peers from which a test has partitioned this node. All messages to and from them are dropped. */
  private partitioned: ReadonlySet<NodeId> = new Set();
  private reporting: NodeJS.Timeout | undefined;
  private intervals = 0;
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

  /** Keeps links to exactly these nodes, and applies the changes of their addresses and gates. */
  update(peers: readonly NodeId[]): void {
    if (this.closed) return;
    for (const each of this.inbound) this.applyGate(each);
    for (const [peer, link] of this.known) {
      const addresses = this.options.addressesOf(peer).map(formatAddress);
      // Keep a working connection to the peer's old address. The peer may not move until the address change is
      // committed, and the commit may need that peer's vote.
      const hasMoved = !link.isUp && addresses.length > 0 && !addresses.includes(formatAddress(link.address));
      if (peers.includes(peer) && !hasMoved) link.applyGate();
      else {
        link.close();
        this.known.delete(peer);
      }
    }
    for (const peer of peers.filter((each) => !this.known.has(each))) {
      this.known.set(peer, this.link(peer));
      this.known.get(peer)!.open();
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

  /** Sets the receiver of the messages of a group. */
  register(group: number, receiver: Receiver): void {
    this.receivers.set(group, receiver);
  }

  /** Resolves to the address of the first listener. @throws ListenError */
  async listen(): Promise<Address> {
    const addresses: Address[] = [];
    for (const each of this.peerPort.listeners) addresses.push(await this.port.listen(each));
    this.reporting = setInterval(() => this.sendReceipts(), RECEIPT_MS).unref();
    return addresses[0] ?? UNKNOWN;
  }

  /** Simulates a partition for tests: drops all messages to and from exactly these peers. */
  partitionFrom(peers: ReadonlySet<NodeId>): void {
    this.partitioned = peers;
  }

  send<M>(to: NodeId, group: number, codec: Codec<M>, message: M, isUrgent = false): void {
    const link = this.links.get(to);
    if (link === undefined || this.partitioned.has(to)) return;
    const accepted = isUrgent && link.isUp ? this.latest.get(to)?.connection : undefined;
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

  /**
   * Sends a message of the admission process, which needs no open link.
   * @param run - For an answer, the run that has asked. The answer then goes back on that run's own connection.
   *   Otherwise "", and the message goes to the peer's address.
   */
  sendAdmission<M>(to: NodeId, run: string, codec: Codec<M>, message: M): void {
    if (this.partitioned.has(to)) return;
    if (run === "") return this.known.get(to)?.sendFrame(framed(codec, message, ADMISSION));
    const asking = [...this.inbound].findLast((each) => each.node === to && each.run === run);
    asking?.connection.offer(framed(codec, message, URGENT, ADMISSION));
  }

  async close(): Promise<void> {
    this.closed = true;
    clearInterval(this.reporting);
    for (const link of this.links.values()) link.close();
    for (const { connection } of this.inbound) connection.destroy();
    await this.port.close();
  }

  private sendReceipts(): void {
    const isDue = ++this.intervals % QUIET_INTERVALS === 0;
    for (const each of this.inbound) {
      const { readBytes } = each.connection;
      if (!isDue && readBytes - each.receipt < RECEIPT_BYTES) continue;
      each.receipt = readBytes;
      each.connection.offer(framed(uint, readBytes, RECEIPT));
    }
  }

  /** Notices that the admission process has accepted the node on an incoming connection. */
  private applyGate(inbound: Inbound): void {
    const { node, run, connection } = inbound;
    if (!inbound.isForThisNode || this.options.gateOf(node)?.run !== run) return;
    // A certificate that is issued to a host could not be checked in the handshake if the node's address was unknown.
    if (!inbound.wasAccepted && inbound.certificateFault() !== undefined) return connection.destroy();
    inbound.wasAccepted = true;
    this.latest.set(node, inbound);
  }

  private differencesTo(peer: NodeId, { answer, isUp }: Link): readonly string[] {
    const { identity, settings } = this.options;
    if (answer?.type === "welcome") {
      if (!isUp) return [];
      return differencesOf([identity.node, settings()], [peer, answer.settings]);
    }
    return answer?.reason === "settings" || answer?.reason === "version" ? [answer.text] : [];
  }

  private get login(): PeerLogin | undefined {
    return isHostTls(this.certificates) ? this.certificates.login : undefined;
  }

  private link(peer: NodeId): Link {
    const { identity: own, settings, turn } = this.options;
    const { addressesOf, gateOf, onPeer, onRefused, warnings } = this.options;
    const link = new Link({
      peer,
      own,
      settings,
      login: () => this.login,
      isUnwanted: () => gateOf(peer)?.mismatch !== undefined,
      isOpenTo: (run) => gateOf(peer)?.isOpen === true && gateOf(peer)?.run === run,
      turn,
      warnings,
      addressesOf: () => (addressesOf(peer).length > 0 ? addressesOf(peer) : [UNKNOWN]),
      dial: (address, attempt, connected) => {
        const { certificates } = this;
        const target = { ...netOptions(address), ...attempt.options };
        if (certificates === undefined) return net.connect(target, connected);
        const byName = isHostTls(certificates) ? {} : { servername: givenName(peer), checkServerIdentity };
        return tls.connect({ ...certificates, ...target, ...byName }, connected);
      },
      faultOf: (socket) => (this.tls?.refuses(socket) === true ? REVOKED : undefined),
      onArriving: () => this.options.onArriving?.(peer),
      onConnected: () => onPeer(peer, "connected"),
      onUp: () => {
        for (const difference of this.differencesTo(peer, link)) warnings.warn(peer, difference);
        onPeer(peer, "up");
      },
      onMessage: (run, body) => this.receive(peer, gateOf(peer)?.run === run, body),
      onDown: (refused) => onPeer(peer, refused ? "unreachable" : "down"),
      onFault: (fault) => {
        warnings.warn(peer, `this node cannot communicate with ${peer} at ${formatAddress(link.address)}: ${fault}`);
      },
      onRefused: (answer) => onRefused(peer, answer),
    });
    return link;
  }

  private accept(incoming: Incoming): void {
    let from: Inbound | undefined;
    let awaitedLogin = this.login;
    const connection = new FramedConnection(incoming, {
      decode: (reader, frameBytes) => {
        if (from === undefined) return lengthPrefixed(reader, HANDSHAKE_BYTES);
        return lengthPrefixed(reader, from.wasAccepted ? frameBytes : REPORT_BYTES);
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
        } else if (from === undefined) from = this.onHello(incoming, connection, body);
        else this.receive(from.node, from.wasAccepted && this.options.gateOf(from.node)?.run === from.run, body);
        done();
      },
      turn: this.options.turn,
      warnings: this.options.warnings,
      onClose: () => {
        if (from === undefined) return;
        this.inbound.delete(from);
        if (this.latest.get(from.node) === from) this.latest.delete(from.node);
      },
    });
  }

  /** Answers a hello. Returns the connection's description if it was welcomed. */
  private onHello(
    { socket }: Incoming,
    connection: FramedConnection<Uint8Array>,
    body: Uint8Array,
  ): Inbound | undefined {
    const hello = decode(helloCodec, body);
    if (hello.magic.length !== MAGIC.length || !hello.magic.every((byte, i) => byte === MAGIC[i])) {
      throw new MalformedInput("not a Quorate node");
    }
    const { identity, addressesOf, warnings } = this.options;
    const settings = this.options.settings();
    const { node } = hello.identity;
    const certificateFault = (): string | undefined => {
      if (!(socket instanceof tls.TLSSocket) || this.peerPort.tls !== undefined) return undefined;
      const hosts = addressesOf(node).map(({ host }) => host);
      const faults = (hosts.length > 0 ? hosts : [undefined]).map((host) => {
        return checkIdentity(socket, node, host, this.certificates);
      });
      return faults.includes(undefined) ? undefined : faults[0];
    };
    const refused = checkHello(hello, identity, settings, certificateFault());
    const answer: Answer = refused ?? { type: "welcome", version: NEWEST_VERSION, identity, settings };
    connection.send(framed(answerCodec, answer));
    if (refused !== undefined) {
      warnings.warn(node, refused.text);
      connection.close();
      return undefined;
    }
    const isForThisNode = hello.to === identity.node;
    const inbound = { ...hello.identity, connection, isForThisNode, certificateFault, wasAccepted: false, receipt: 0 };
    this.inbound.add(inbound);
    this.applyGate(inbound);
    // The first receipt tells the dialler how many of the bytes belong to the handshake.
    connection.send(framed(uint, connection.readBytes, RECEIPT));
    // The node has probably just started, and is verified only once it has answered at its address.
    this.known.get(node)?.retryNow();
    return inbound;
  }

  private receive(from: NodeId, isAccepted: boolean, body: Uint8Array): void {
    if (this.partitioned.has(from)) return;
    this.receivedBytes += body.length;
    this.receivedMessages++;
    const reader = new Reader(body);
    const id = uint.read(reader);
    // The peer may have groups that this node does not host.
    if (isAccepted || id === ADMISSION) this.receivers.get(id)?.accept(from, reader);
  }
}

function framed<T>(codec: Codec<T>, value: T, ...tags: readonly number[]): Uint8Array {
  const writer = new Writer();
  const start = beginFrame(writer);
  for (const tag of tags) writer.byte(tag);
  codec.write(writer, value);
  endFrame(writer, start);
  return writer.finish();
}
