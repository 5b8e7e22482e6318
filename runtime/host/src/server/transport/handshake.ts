/**
 * The handshake, which is the first two frames on a connection between nodes. The dialler sends a hello with its
 * identity, the name of the member that it expects, the versions that it supports and its shared settings. The acceptor
 * welcomes it, or rejects it with a reason for the operator.
 *
 * With TLS, the certificate proves the dialler's name. Without TLS, the hello is not authenticated, so nothing from it
 * is recorded, and a rejection reveals no secrets.
 */

import {
  bytes,
  type Codec,
  type DiskState,
  diskStateCodec,
  hasLostData,
  type Lineage,
  lineageFields,
  type NodeId,
  type Reader,
  type SeenDisk,
  struct,
  text,
  uint,
  union,
  type Writer,
} from "@quorate/kernel";

import type { Refusal } from "../../core/refusals.ts";
import type { Departure } from "../../core/membership.ts";
import { diskIdOf } from "../../core/disk-ids.ts";
import { differencesOf, type SharedSetting, sharedSettingsCodec } from "./shared-settings.ts";

/** Versions of the frames and messages that this build supports. Version 4 added the identities of disks and the repair of values. */
export const OLDEST_VERSION = 4;
export const NEWEST_VERSION = 4;

/** The first bytes of a hello. */
export const MAGIC: Uint8Array = Uint8Array.from("QUORATE\n", (c) => c.charCodeAt(0));

export interface Identity {
  readonly node: NodeId;
  readonly cluster: string;
  /** The state of the node's data directory at its latest start. */
  readonly disk: DiskState;
  /** The history of the directory's earlier starts. Absent if there were none. */
  readonly earlier?: Lineage["earlier"];
}

export interface Hello {
  readonly magic: Uint8Array;
  readonly oldest: number;
  readonly newest: number;
  readonly identity: Identity;
  /** The member that the dialler expects at the address. */
  readonly to: NodeId;
  readonly settings: readonly SharedSetting[];
}

export type Answer =
  | {
      readonly type: "welcome";
      readonly version: number;
      readonly identity: Identity;
      readonly settings: readonly SharedSetting[];
    }
  | { readonly type: "refused"; readonly reason: Refusal; readonly text: string };

export type Refused = Extract<Answer, { type: "refused" }>;

/** Maximum length of a hello or its answer. */
export const HANDSHAKE_BYTES = 16_384;
/** Timeout for a connection, handshake included. */
export const HANDSHAKE_MS = 5000;

const presentCodec = struct<Omit<Identity, "earlier">>({ node: text, cluster: text, disk: diskStateCodec });

function writeEarlier(writer: Writer, { earlier = [] }: Identity): void {
  lineageFields.earlier.write(writer, earlier);
}

function readEarlier(reader: Reader, identity: Identity): Identity {
  const earlier = lineageFields.earlier.read(reader);
  return earlier.length === 0 ? identity : { ...identity, earlier };
}

const identityCodec: Codec<Identity> = {
  write(writer, identity) {
    presentCodec.write(writer, identity);
    writeEarlier(writer, identity);
  },
  read: (reader) => readEarlier(reader, presentCodec.read(reader)),
};

/** The start of a hello. Its layout is the same in all protocol versions. */
const greetingCodec = struct<Omit<Hello, "settings">>({
  magic: bytes,
  oldest: uint,
  newest: uint,
  identity: presentCodec,
  to: text,
});

/**
 * Encodes and decodes a hello. It also accepts hellos of older and newer versions, so that their senders can be given
 * an answer.
 */
export const helloCodec: Codec<Hello> = {
  write(writer, hello) {
    greetingCodec.write(writer, hello);
    sharedSettingsCodec.write(writer, hello.settings);
    writeEarlier(writer, hello.identity);
  },
  read(reader) {
    const greeting = greetingCodec.read(reader);
    const isTooOld = greeting.newest < OLDEST_VERSION;
    const settings = isTooOld ? [] : sharedSettingsCodec.read(reader);
    const identity = isTooOld ? greeting.identity : readEarlier(reader, greeting.identity);
    reader.take(reader.left);
    return { ...greeting, identity, settings };
  },
};

const REFUSALS: readonly Refusal[] = [
  "version",
  "cluster",
  "wrongNode",
  "unknownNode",
  "replacedDirectory",
  "removedNode",
  "leavingNode",
  "replacedCluster",
  "settings",
  "outdatedDirectory",
];

const refusalCodec: Codec<Refusal> = {
  write: (writer, value) => writer.byte(REFUSALS.indexOf(value)),
  read: (reader) => REFUSALS[reader.byte()] ?? "version",
};

export const answerCodec: Codec<Answer> = union<Answer>({
  welcome: [1, { version: uint, identity: identityCodec, settings: sharedSettingsCodec }],
  refused: [2, { reason: refusalCodec, text }],
});

/**
 * What this node has recorded about each member's data directory. A member that comes back with an earlier state has
 * lost votes and entries, and letting it vote could undo committed entries (Paxos Made Live §5; scenario lost-disk).
 */
export interface KnownDisks {
  /** Returns the record of a disk. All methods take disk ids (members/disk-ids.ts). */
  get(disk: NodeId): SeenDisk | undefined;
  /** Records a state durably. */
  set(disk: NodeId, state: SeenDisk): void;
  /** Records that the member's log is durable up to `position`, as it has reported. */
  advance(disk: NodeId, position: number): void;
  /** Whether the cluster has replaced this disk with another one. */
  readonly isReplaced: (disk: NodeId) => boolean;
}

/** What the accepting node needs to know in order to judge a hello. */
export interface Acceptor {
  readonly own: Identity;
  readonly settings: readonly SharedSetting[];
  /** If this cluster was created by disaster recovery, the ids of the clusters that it replaced. */
  readonly formerClusters?: readonly string[] | undefined;
  readonly members: ReadonlySet<NodeId>;
  readonly known: KnownDisks;
  /** Whether the removal of a former member is committed. */
  readonly departure: (node: NodeId) => Departure;
  /** Whether a certificate authenticates the dialler's name. */
  readonly isProven: boolean;
}

/** Returns the reason to reject a hello, or undefined to accept it. */
export function judge(hello: Hello, acceptor: Acceptor): Refused | undefined {
  const { own, formerClusters, members, known, departure, isProven } = acceptor;
  const { node, cluster } = hello.identity;
  if (formerClusters?.includes(cluster) === true) {
    return refuse(
      "replacedCluster",
      `${node} does not belong to the cluster of ${own.node}, which has replaced the old one: move the data of ${node} away and add it as a new member, or stop the new cluster to continue the old one`,
    );
  }
  if (cluster !== own.cluster) {
    return refuse("cluster", `${node} does not belong to the cluster of ${own.node}`);
  }
  if (hello.to !== own.node) {
    return refuse("wrongNode", `this is ${own.node}, not ${hello.to}: check the addresses`);
  }
  // Check the version only after the cluster id and the node name. If the caller has reached the wrong node, a version
  // mismatch is beside the point.
  const versions = `${own.node} supports protocol versions ${OLDEST_VERSION} to ${NEWEST_VERSION}`;
  if (hello.newest < OLDEST_VERSION || hello.oldest > NEWEST_VERSION) {
    const remedy = "stop all members and start them with the same release";
    return refuse("version", `${versions}, ${node} ${hello.oldest} to ${hello.newest}: ${remedy}`);
  }
  // Check the settings before the disk, because checking the disk also records it. A new member that is rejected for
  // its settings thus leaves no record, and may try again with a fresh data directory.
  if (members.has(node)) return checkSettings(hello, acceptor) ?? checkDisk(hello.identity, known, isProven);
  switch (departure(node)) {
    case "certain":
      return refuse("removedNode", `${node} was removed from the cluster, according to ${own.node}`);
    case "pending":
      return refuse("leavingNode", `the removal of ${node} is not committed on ${own.node} yet`);
    case undefined:
      return refuse("unknownNode", `${node} is not a member, according to ${own.node}`);
  }
}

function checkSettings(hello: Hello, { own, settings }: Acceptor): Refused | undefined {
  const fixed = settings.filter(({ isFixed }) => isFixed);
  const [difference] = differencesOf([own.node, fixed], [hello.identity.node, hello.settings]);
  if (difference === undefined) return undefined;
  return refuse(
    "settings",
    `${difference}: all members need the same value; a founder that began with a wrong one also needs an empty data directory`,
  );
}

/**
 * Rejects a member if its data directory is in an earlier state than this node has recorded.
 * @param isProven - Whether the member's identity is proven, either by a certificate or because this node dialled the
 *   member's address. The directory's state is recorded only in that case.
 */
export function checkDisk(identity: Identity, known: KnownDisks, isProven: boolean): Refused | undefined {
  const { node, disk, earlier = [] } = identity;
  const id = diskIdOf(identity);
  const subject = `the data directory of ${node}`;
  if (known.isReplaced(id)) {
    return refuse("outdatedDirectory", `${subject} was replaced by another disk`);
  }
  const seen = known.get(id);
  if (seen === undefined || !hasLostData({ disk, earlier }, seen)) {
    if (isProven && seen?.start !== disk.start) known.set(id, disk);
    return undefined;
  }
  if (seen.directory !== disk.directory) {
    return refuse("replacedDirectory", `${subject} was wiped or replaced, and has lost its votes`);
  }
  if (isProven && seen.isRolledBack !== true) known.set(id, { ...seen, isRolledBack: true });
  return refuse("outdatedDirectory", `${subject} was set back to an older copy, and has lost votes`);
}

function refuse(reason: Refusal, why: string): Refused {
  return { type: "refused", reason, text: why };
}
