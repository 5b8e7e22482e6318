/**
 * The logs of the groups know the members by their disks, with ids such as `n1#0000023fa9c2`
 * (`protocols/consensus/src/admission/disk-ids.ts`). These ids stay inside a group's process. The functions here
 * translate them to names for everything around it.
 */

import { type Configuration, members, type MembershipChange } from "@quorate/consensus";
import { listedId, nameOf, tagOf } from "@quorate/consensus/admission";
import { type Codec, type NodeId, type Reader, text as textCodec } from "@quorate/kernel";

import type { SharedTransport } from "./driver.ts";

const ANY_TAG = /#[0-9a-f]{12}\b/g;

/** Returns the id of a member's disk in a configuration. A name that is not a member is returned unchanged. */
export function diskIdIn(configuration: Configuration, name: NodeId): NodeId {
  return listedId(configuration, name) ?? name;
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

/**
 * Returns a configuration with names in place of disk ids. A member whose disk was replaced does not count as removed.
 */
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
 * Routes a group's messages. The group addresses them to disk ids such as `n1#0000023fa9c2`, but connections only know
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
