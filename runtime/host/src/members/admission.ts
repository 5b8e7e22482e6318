/**
 * Admits disks to the groups of a cluster, over the connections between the members. Every node plays three parts:
 *
 * - While its own disk is empty, it collects the confirmations that let it start as a first disk (first-start.ts).
 *   If a member knows it with another disk instead, it becomes a replacement.
 * - It confirms the disks of the others, once the handshake has recorded them.
 * - In the groups that it leads, it gives a replacement disk the place of the lost one (disk-ids.ts). The leader checks
 *   that request against the handshake of the connection that it has dialled itself, so that nobody can displace a
 *   member without answering at that member's address, with its certificate if there is TLS.
 *
 * A group that is added to a running cluster begins with the names of the founders as its voters, whichever disks they
 * have by then. So a replacement disk uses its member's plain name in a group that all other members find empty, too.
 */

import { members } from "@quorate/consensus";
import { type Codec, list, type NodeId, type Reader, text, uint, union } from "@quorate/kernel";
import type { Logger } from "@quorate/net/logging";

import { HostError } from "../errors.ts";
import type { NodeGroup } from "../group/node-group.ts";
import type { Refused } from "../transport/handshake.ts";
import type { Receiver, Transport } from "../transport/transport.ts";
import { diskIdOf, isReplaced, replacementIn } from "./disk-ids.ts";
import { foundedGroups, markFounded, markReplacement, rejectDirectory } from "./disk-standing.ts";
import { isConfirmed } from "./first-start.ts";

/** The sender has never met another disk under the receiver's id. */
interface Confirmation {
  readonly type: "confirm";
  /** The voters in the sender's logs; none if those are empty. */
  readonly voters: readonly NodeId[];
  /** Ids of the sender's groups that have entries, and of those that have none. */
  readonly written: readonly number[];
  readonly empty: readonly number[];
}

type Message =
  | { readonly type: "ask" }
  | Confirmation
  /** The sender's disk wants the place of its predecessor in a group. */
  | { readonly type: "replace"; readonly diskId: NodeId; readonly group: number };

const CHANNEL = 1010;
const codec: Codec<Message> = union<Message>({
  ask: [1, {}],
  confirm: [2, { voters: list(text), written: list(uint), empty: list(uint) }],
  replace: [3, { diskId: text, group: uint }],
});

/** Interval at which questions and replacements are repeated, since messages can be lost and leaders can change. */
const RETRY_MS = 200;
/** Number of these intervals after which the node logs what it waits for. */
const QUIET_TICKS = 15;
/** Number of these intervals for which a majority waits for members whose handshake has no outcome yet. */
const GRACE_TICKS = 5;

/** Time for which a rejected node keeps its port open, so that the other members can record the finding, too. */
const REJECTED_MS = 200;

export interface AdmissionOptions {
  readonly founders: readonly NodeId[];
  readonly groups: () => readonly NodeGroup[];
  readonly transport: Pick<
    Transport,
    "register" | "send" | "links" | "identity" | "changeIdentity"
  >;
  readonly logger: Logger;
  readonly dataDir: string;
  /** Ids of the groups that have written to this disk. Without any, it has never voted. */
  readonly recordedGroups: ReadonlySet<number>;
  /** Whether an empty disk may take the place of a lost one. */
  readonly mayRejoin: boolean;
  /** {@link Admission.diskIdIn} has a result for further groups, which can start now. */
  readonly onAdmitted: () => void;
  /** The node must stop its processes now, and report the error after `lingerMs`. */
  readonly onFatal: (error: unknown, lingerMs?: number) => void;
}

export class Admission implements Receiver {
  private readonly options: AdmissionOptions;
  private readonly self: NodeId;
  /** The id of this node's disk, or undefined while it waits for confirmations. */
  private diskId: NodeId | undefined;
  private readonly confirmations = new Map<NodeId, Confirmation>();
  /** For a replacement disk, its id in each group for which that is decided. */
  private readonly ids = new Map<number, NodeId>();
  /** Members that this node has dialled with some outcome, be it a connection or a failure. */
  private readonly tried = new Set<NodeId>();
  /** Ids of the groups in which this node has requested a replacement that is not answered yet. */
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

  start(): void {
    this.timer = setInterval(() => this.tick(), RETRY_MS).unref();
    this.decide();
  }

  stop(): void {
    clearInterval(this.timer);
    this.timer = undefined;
  }

  /** An attempt to connect to a member has succeeded or failed. */
  onDialled(peer: NodeId): void {
    this.tried.add(peer);
    this.confirm(peer);
    this.decide();
  }

  /** Handles a member's rejection of this node's disk, if that one rejection decides. Returns whether it does. */
  onRefused(peer: NodeId, { reason, text: why }: Omit<Refused, "type">): boolean {
    if (reason !== "replacedDirectory" && reason !== "outdatedDirectory") return false;
    const { groups, mayRejoin, onFatal } = this.options;
    if (this.diskId === undefined && groups().length > 0) {
      if (mayRejoin) this.rejoin(peer);
      else onFatal(new HostError({ code: "refused", peer, reason: why, isDataLost: true }));
      return true;
    }
    // A member that knows another directory may have met a stray one first, so it takes a majority to stop a disk with data.
    if (reason === "replacedDirectory") return false;
    this.reject(`according to ${peer}, ${why}`);
    return true;
  }

  /** Stops the node, and marks its directory so that no later start takes part with it. */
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

  /** Makes the empty disk the replacement of the one that `peer` has known. The leaders then give it that disk's place. */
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
    // A link is up only after the peer's disk has passed the check and is recorded.
    if (transport.links.get(peer)?.isUp !== true) return;
    const written = groups().filter(hasEntries);
    // An empty replacement knows that the cluster is not new, and it knows nothing else.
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
    // If two of three members have lost their disks, they must not outrun the rejection by the third.
    const isPending = [...this.options.transport.links].some(([peer, { address }]) => {
      return !this.tried.has(peer) && address.port !== 0;
    });
    if (isPending && this.graceTicks < GRACE_TICKS) return;
    this.diskId = this.self;
    this.options.onAdmitted();
  }

  /** Decides for a replacement disk which groups it rejoins, and which are so new that no predecessor took part in them. */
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
    const confirmations = new Map(
      [...this.confirmations].map(([peer, { voters }]) => [peer, voters]),
    );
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
