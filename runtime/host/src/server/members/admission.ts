/**
 * Decides when a disk may take part in the cluster's groups, by exchanging messages over the peer connections. Every
 * node has three jobs here:
 * - While its own disk is empty, it asks the other members to confirm that they have never seen it with another disk
 *   (first-start.ts). If one of them has, the empty disk becomes a replacement for the lost one.
 * - It gives the same confirmation to other members, once the handshake has recorded their disks.
 * - In the groups that it leads, it swaps a member's lost disk for its replacement (disk-ids.ts). It first checks the
 *   new disk on a connection that it dialled itself. So an impostor would have to answer at the member's address and,
 *   with TLS, have its certificate.
 *
 * A group that is added to a running cluster lists its first voters by plain name, such as `n1`, even if their disks
 * have been replaced. So in a group that no member has written to yet, a replacement disk goes by its member's plain
 * name.
 */

import { members } from "@quorate/consensus";
import { type Codec, list, type NodeId, type Reader, text, uint, union } from "@quorate/kernel";
import type { Logger } from "@quorate/net/logging";

import { HostError } from "../../core/errors.ts";
import type { NodeGroup } from "../../core/group/node-group.ts";
import type { Refused } from "../transport/handshake.ts";
import type { Receiver, Transport } from "../transport/transport.ts";
import { diskIdOf, isReplaced, replacementIn } from "../../core/disk-ids.ts";
import { foundedGroups, markFounded, markReplacement, rejectDirectory } from "./disk-standing.ts";
import { isConfirmed } from "../../core/first-start.ts";

/**
 * Tells a node with an empty disk that the sender has never seen that member with another disk, so the node cannot have
 * lost any votes.
 */
interface Confirmation {
  readonly type: "confirm";
  /** The voters according to the sender's logs. Empty if its logs are empty. */
  readonly voters: readonly NodeId[];
  /** Ids of the sender's groups that have log entries. `empty` lists those that have none. */
  readonly written: readonly number[];
  readonly empty: readonly number[];
}

type Message =
  | { readonly type: "ask" }
  | Confirmation
  /** Asks a group's leader to replace the sender's lost disk with its new one. */
  | { readonly type: "replace"; readonly diskId: NodeId; readonly group: number };

const CHANNEL = 1010;
const codec: Codec<Message> = union<Message>({
  ask: [1, {}],
  confirm: [2, { voters: list(text), written: list(uint), empty: list(uint) }],
  replace: [3, { diskId: text, group: uint }],
});

/** How often `ask` and `replace` messages are repeated, because messages can be lost and leaders can change. */
const RETRY_MS = 200;
/** After this many retry intervals, the node logs what it is waiting for. */
const QUIET_TICKS = 15;
/**
 * A node with an empty disk may start once a majority confirms that it never had another disk. It first waits up to
 * this many retry intervals for the members that it has not reached yet, because one of them may know better.
 */
const GRACE_TICKS = 5;

/**
 * After its disk is rejected, a node keeps its peer port open for this long. That gives the other members time to
 * connect, and to learn from the handshake that this disk is bad.
 */
const REJECTED_MS = 200;

export interface AdmissionOptions {
  readonly founders: readonly NodeId[];
  readonly groups: () => readonly NodeGroup[];
  readonly transport: Pick<Transport, "register" | "send" | "links" | "identity" | "changeIdentity">;
  readonly logger: Logger;
  readonly dataDir: string;
  /** Ids of the groups that have records on this disk. If there are none, the disk has never voted. */
  readonly recordedGroups: ReadonlySet<number>;
  /** Whether an empty disk may take the place of a lost one. */
  readonly mayRejoin: boolean;
  /** Called when {@link Admission.diskIdIn} may have a result for more groups, which can then start. */
  readonly onAdmitted: () => void;
  /** Called when the node must stop its processes at once. It should report the error after `lingerMs`. */
  readonly onFatal: (error: unknown, lingerMs?: number) => void;
}

export class Admission implements Receiver {
  private readonly options: AdmissionOptions;
  private readonly self: NodeId;
  /**
   * The id under which consensus groups know this node's disk. Undefined while the disk is empty and the other members
   * have not yet accepted it.
   */
  private diskId: NodeId | undefined;
  private readonly confirmations = new Map<NodeId, Confirmation>();
  /**
   * Used only if this disk replaces a lost one. Maps each group's id to the id under which this disk takes part in that
   * group. A group is missing until that has been decided.
   */
  private readonly ids = new Map<number, NodeId>();
  /** The members that this node has finished dialling at least once, whether or not it connected. */
  private readonly tried = new Set<NodeId>();
  /** Ids of the groups in which this node, as the leader, is in the middle of replacing a disk. */
  private readonly replacing = new Set<number>();
  private timer: NodeJS.Timeout | undefined;
  private ticks = 0;
  private graceTicks = 0;

  constructor(options: AdmissionOptions) {
    this.options = options;
    const { identity } = options.transport;
    this.self = identity.node;
    options.transport.register(CHANNEL, this);
    const diskId = diskIdOf(identity);
    if (options.recordedGroups.size > 0 || diskId !== this.self) this.diskId = diskId;
    for (const group of options.recordedGroups) this.ids.set(group, diskId);
    for (const group of foundedGroups(options.dataDir)) this.ids.set(group, this.self);
  }

  /** Returns the id under which this node's disk takes part in a group, or undefined if that is not decided yet. */
  diskIdIn(group: number): NodeId | undefined {
    return this.diskId === this.self ? this.self : this.ids.get(group);
  }

  /** Whether the member has never had another disk, or undefined if that is not decided yet. */
  get isFirstDisk(): boolean | undefined {
    return this.diskId === undefined ? undefined : this.diskId === this.self;
  }

  start(): void {
    this.timer = setInterval(() => this.tick(), RETRY_MS).unref();
    this.decide();
  }

  stop(): void {
    clearInterval(this.timer);
    this.timer = undefined;
  }

  /** Called when an attempt to connect to a member has succeeded or failed. */
  onDialled(peer: NodeId): void {
    this.tried.add(peer);
    this.confirm(peer);
    this.decide();
  }

  /**
   * Called when a member has rejected this node's disk. If a single rejection is conclusive, this stops the node or
   * begins a rejoin, and returns true. Otherwise it returns false.
   */
  onRefused(peer: NodeId, { reason, text: why }: Omit<Refused, "type">): boolean {
    if (reason !== "replacedDirectory" && reason !== "outdatedDirectory") return false;
    const { groups, mayRejoin, onFatal } = this.options;
    if (this.diskId === undefined && groups().length > 0) {
      if (mayRejoin) this.rejoin(peer);
      else onFatal(new HostError({ code: "refused", peer, reason: why, isDataLost: true }));
      return true;
    }
    // The peer remembers a different data directory for this node. The peer may be the one that is wrong, if a stray
    // process once connected under this node's name. So a node with data stops only if a majority rejects it for this
    // reason.
    if (reason === "replacedDirectory") return false;
    this.reject(`according to ${peer}, ${why}`);
    return true;
  }

  /** Stops the node, and marks its data directory so that it is never used in the cluster again. */
  reject(reason: string): void {
    if (this.timer === undefined) return;
    const { dataDir, onFatal } = this.options;
    try {
      onFatal(rejectDirectory(dataDir, reason), REJECTED_MS);
    } catch (error) {
      onFatal(error);
    }
  }

  accept(from: NodeId, reader: Reader): void {
    const message = codec.read(reader);
    if (message.type === "ask") return this.confirm(from);
    if (message.type === "replace") return this.replace(from, message.diskId, message.group);
    this.confirmations.set(from, message);
    this.decide();
  }

  /**
   * Called when this node's disk is empty but `peer` remembers an earlier disk. Marks the empty disk as a replacement,
   * which each group's leader then swaps in.
   */
  private rejoin(peer: NodeId): void {
    if (this.timer === undefined) return;
    const { self } = this;
    const { transport, logger, dataDir, onFatal } = this.options;
    logger.warn(`${peer} knows ${self} with another disk, so ${self} rejoins with this empty one`);
    try {
      const tag = markReplacement(dataDir);
      const { disk, ...identity } = transport.identity;
      transport.changeIdentity({ ...identity, disk: { ...disk, directory: disk.directory + tag } });
      this.diskId = self + tag;
      this.confirmations.clear();
    } catch (error) {
      onFatal(error);
    }
  }

  private confirm(peer: NodeId): void {
    const { self } = this;
    const { transport, groups } = this.options;
    // Confirm a peer's disk only while the link is up, which means that the handshake has checked and recorded that
    // disk.
    if (transport.links.get(peer)?.isUp !== true) return;
    const written = groups().filter(hasEntries);
    // Confirm nothing if this node's own disk replaces a lost one and is still empty. This node has then forgotten
    // which disks it had seen, so it cannot tell whether the peer had another.
    if (written.length === 0 && (this.diskId ?? self) !== self) return;
    const voters = [...new Set(written.flatMap(({ log }) => log.configuration.voters))];
    const empty = groups().flatMap((group) => (written.includes(group) ? [] : [group.id]));
    const ids = written.map(({ id }) => id);
    transport.send(peer, CHANNEL, codec, { type: "confirm", voters, written: ids, empty });
  }

  private decide(): void {
    if (this.timer === undefined || this.diskId === this.self) return;
    if (this.diskId !== undefined) return this.decideGroups(this.diskId);
    if (!this.hasMajority) return;
    // Wait briefly for the members that have not answered yet. If two of three members have lost their disks, they
    // could otherwise confirm each other before the third one rejects them.
    const isPending = [...this.options.transport.links].some(([peer, { address }]) => {
      return !this.tried.has(peer) && address.port !== 0;
    });
    if (isPending && this.graceTicks < GRACE_TICKS) return;
    this.diskId = this.self;
    this.options.onAdmitted();
  }

  /**
   * Called on a node whose disk replaces a lost one. For each group, decides whether the node must rejoin it, or
   * whether the group is so new that the lost disk never took part.
   */
  private decideGroups(diskId: NodeId): void {
    const { groups, transport, dataDir, onAdmitted, onFatal } = this.options;
    const answers = [...transport.links.keys()].map((peer) => this.confirmations.get(peer));
    for (const { id } of groups().filter((group) => !this.ids.has(group.id))) {
      if (answers.some((answer) => answer?.written.includes(id))) this.ids.set(id, diskId);
      else if (answers.every((answer) => answer?.empty.includes(id)) && groups().some(hasEntries)) {
        try {
          markFounded(dataDir, id);
        } catch (error) {
          return onFatal(error);
        }
        this.ids.set(id, this.self);
      }
    }
    onAdmitted();
  }

  private get hasMajority(): boolean {
    const confirmations = new Map([...this.confirmations].map(([peer, { voters }]) => [peer, voters]));
    return isConfirmed({ self: this.self, founders: this.options.founders, confirmations });
  }

  private tick(): void {
    const { diskId } = this;
    const groups = this.options.groups();
    if (diskId === undefined) return this.ask(groups.length > 0);
    if (isReplaced(diskId, groups)) return this.reject("it was replaced by another disk");
    if (groups.some(({ id }) => this.diskIdIn(id) === undefined)) this.sendToAll({ type: "ask" });
    for (const { id: group, disks } of groups) {
      const isWaiting = this.diskIdIn(group) === diskId && !members(disks).includes(diskId);
      if (isWaiting && diskId !== this.self) this.sendToAll({ type: "replace", diskId, group });
    }
  }

  private sendToAll(message: Message): void {
    const { transport } = this.options;
    for (const [peer, link] of transport.links) {
      if (link.isUp) transport.send(peer, CHANNEL, codec, message);
    }
  }

  private ask(hasGroups: boolean): void {
    const { transport, logger } = this.options;
    this.sendToAll({ type: "ask" });
    if (this.hasMajority) this.graceTicks++;
    this.decide();
    if (++this.ticks !== QUIET_TICKS || this.diskId !== undefined || !hasGroups) return;
    const missing = [...transport.links.keys()].filter((peer) => !this.confirmations.has(peer));
    logger.info(
      { missing },
      `the data directory is empty, so this node waits until a majority says whether the cluster is new: no answer from ${missing.join(", ")}`,
    );
  }

  private replace(peer: NodeId, diskId: NodeId, id: number): void {
    const { groups, transport, logger } = this.options;
    const group = groups().find((each) => each.id === id);
    if (group?.isLeader !== true || this.replacing.has(id)) return;
    const link = transport.links.get(peer);
    if (link?.isUp !== true || link.answer?.type !== "welcome") return;
    if (diskIdOf({ node: peer, disk: link.answer.identity.disk }) !== diskId) return;
    if (replacementIn(group.disks, diskId).length === 0) return;
    this.replacing.add(id);
    const facts = { group: group.name, peer };
    group
      .replaceDisk(diskId)
      .then(
        () => logger.warn(facts, `${peer} has a new disk, and votes again once it has caught up`),
        (err: unknown) => logger.debug({ ...facts, err }, "cannot record a new disk yet"),
      )
      .finally(() => this.replacing.delete(id));
  }
}

function hasEntries(group: NodeGroup): boolean {
  return group.status().lastIndex > 0;
}
