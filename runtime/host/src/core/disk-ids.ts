/**
 * The ids by which the logs of the groups know the disks of the members.
 *
 * Consensus protocols rely on a member never forgetting a vote, so to them a member with a new disk must be a new
 * member (log-D3, log-D4). To operators, clients and certificates it is still `n1`. So the member of a log is really a
 * disk: the first disk of `n1` has the id `n1`, and each replacement has an id with a random tag, such as
 * `n1#3fa9c2d17b01`. Replacing a disk is then an ordinary change of the membership, which removes one id and adds another.
 *
 * These ids stay inside the group's process. The functions here translate them to names for everything around it.
 */

import { type Configuration, members, type MembershipChange, traitsOf } from "@quorate/consensus";
import { type Codec, type DiskState, type NodeId, type Reader, text as textCodec } from "@quorate/kernel";

import type { SharedTransport } from "./driver.ts";

/**
 * Number of random bytes in the tag that distinguishes a member's replacement disk, as in `n1#3fa9c2d17b01`. The bytes
 * are written in hexadecimal.
 */
export const TAG_BYTES = 6;
const LAST_TAG = /#[0-9a-f]{12}$/;
const ANY_TAG = /#[0-9a-f]{12}\b/g;

/**
 * Returns the `#…` suffix of a disk id such as `n1#3fa9c2d17b01`. Returns "" for a member's first disk, whose id is
 * just the name.
 */
export function tagOf(id: string): string {
  return id.includes("#") ? (LAST_TAG.exec(id)?.[0] ?? "") : "";
}

/** Returns the name of the member to which a disk belongs. */
export function nameOf(id: NodeId): NodeId {
  return id.includes("#") ? id.replace(LAST_TAG, "") : id;
}

/**
 * Builds a node's disk id from its handshake: the node's name, plus the `#…` suffix of the data directory's id if it
 * has one.
 */
export function diskIdOf({ node, disk }: { node: NodeId; disk: DiskState }): NodeId {
  return node + tagOf(disk.directory);
}

/** Returns the id of a member's disk in a configuration. A name that is not a member is returned unchanged. */
export function diskIdIn({ voters, learners }: Configuration, name: NodeId): NodeId {
  return [...voters, ...learners].find((id) => nameOf(id) === name) ?? name;
}

/** Whether a configuration has replaced this disk by another one of the same member. */
function isReplacedIn(configuration: Configuration, id: NodeId): boolean {
  if (!configuration.removed.includes(id)) return false;
  return members(configuration).some((other) => other !== id && nameOf(other) === nameOf(id));
}

/** The part of a group that shows which disks are its members. */
interface GroupDisks {
  readonly disks: Configuration;
  readonly log: { readonly configurationIndex: number; readonly commitIndex: number };
}

/** Whether a group has committed the replacement of a disk. An uncommitted one may still be reverted. */
export function isReplaced(diskId: NodeId, groups: readonly GroupDisks[]): boolean {
  return groups.some(({ disks, log }) => {
    return log.configurationIndex <= log.commitIndex && isReplacedIn(disks, diskId);
  });
}

/**
 * Returns the membership change that replaces a member's current disk with the disk `id`. The new disk starts as a
 * learner, and votes once it has caught up. Returns an empty list if the replacement is already done or is impossible.
 */
export function replacementIn(configuration: Configuration, id: NodeId): readonly MembershipChange[] {
  const { voters, learners, promotable, removed } = configuration;
  const former = diskIdIn(configuration, nameOf(id));
  const isMember = voters.includes(former) || learners.includes(former);
  if (!isMember || former === id || tagOf(id) === "" || removed.includes(id)) return [];
  const { address, priority } = traitsOf(configuration, former);
  const as = voters.includes(former) || promotable.includes(former) ? "voter" : "learner";
  return [
    { type: "remove", node: former },
    { type: "add", node: id, as, address, priority },
  ];
}

/** Rewrites a membership change so that it refers to the members' current disk ids instead of their names. */
export function withDiskIds(configuration: Configuration, change: MembershipChange): MembershipChange {
  const idOf = (name: NodeId): NodeId => diskIdIn(configuration, name);
  if (change.type === "replace") return { ...change, voters: change.voters.map(idOf) };
  return { ...change, node: idOf(change.node) };
}

/**
 * Caches the result of `namedConfiguration`. Callers detect changes by object identity, so the same input must always
 * yield the same object.
 */
const translated = new WeakMap<Configuration, Configuration>();

/** Returns a configuration with names in place of disk ids. A member whose disk was replaced does not count as removed. */
export function namedConfiguration(configuration: Configuration): Configuration {
  let named = translated.get(configuration);
  if (named !== undefined) return named;
  const present = new Set(members(configuration).map(nameOf));
  const removed = [...new Set(configuration.removed.map(nameOf))];
  named = { ...withNames(configuration), removed: removed.filter((name) => !present.has(name)) };
  translated.set(configuration, named);
  return named;
}

/**
 * Returns a copy of plain data, such as an event or a log message, in which every disk id is replaced by its member's
 * name.
 */
export function withNames<T>(value: T): T {
  // Each cast is safe because the copy has the same shape as the original.
  if (typeof value === "string") return value.replace(ANY_TAG, "") as T;
  if (Array.isArray(value)) return value.map(withNames) as T;
  if (typeof value !== "object" || value === null) return value;
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(Object.entries(value).map(([k, v]) => [k, withNames(v)])) as T;
}

/** The first byte of a message to or from a replacement disk. No ordinary replica message begins with this byte. */
const TAGGED = 0xff;

/**
 * Routes a group's messages. The group addresses them to disk ids such as `n1#3fa9c2d17b01`, but connections only know
 * member names. So if the sender or the receiver has replaced its disk, the message begins with the `#…` suffixes of
 * both. A new disk can then ignore messages that were meant for the old one.
 */
export class DiskRouting implements SharedTransport {
  private readonly transport: SharedTransport;
  private readonly configuration: () => Configuration;
  private ownTag = "";

  constructor(transport: SharedTransport, configuration: () => Configuration) {
    this.transport = transport;
    this.configuration = configuration;
  }

  /** Sets the id of this node's disk, before the group starts. */
  setSelf(id: NodeId): void {
    this.ownTag = tagOf(id);
  }

  send<M>(to: NodeId, group: number, codec: Codec<M>, message: M, isUrgent?: boolean): void {
    const { ownTag, transport } = this;
    const theirTag = tagOf(to);
    if (ownTag === "" && theirTag === "") return transport.send(to, group, codec, message, isUrgent);
    const tagged: Codec<M> = {
      read: (reader) => codec.read(reader),
      write(writer, value) {
        writer.byte(TAGGED);
        textCodec.write(writer, ownTag);
        textCodec.write(writer, theirTag);
        codec.write(writer, value);
      },
    };
    transport.send(nameOf(to), group, tagged, message, isUrgent);
  }

  /**
   * Reads the sender's and receiver's disk tags from the start of a message. Returns the sender's disk id, or undefined
   * if the message was meant for another disk of this member.
   */
  senderOf(from: NodeId, reader: Reader): NodeId | undefined {
    if (reader.bytes[reader.offset] !== TAGGED) return this.ownTag === "" ? from : undefined;
    reader.byte();
    const theirTag = tagOf(textCodec.read(reader));
    return textCodec.read(reader) === this.ownTag ? from + theirTag : undefined;
  }

  /** Returns the id of a member's present disk. */
  idOf(name: NodeId): NodeId {
    return diskIdIn(this.configuration(), name);
  }
}
