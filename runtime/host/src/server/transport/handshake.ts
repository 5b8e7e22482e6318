/**
 * The handshake, which is the first two frames on a connection between nodes. The dialler sends a hello with its
 * identity, the name of the member that it expects, the versions that it supports and its shared settings. The acceptor
 * welcomes it, or rejects it with a reason for the operator.
 *
 * A welcome only says that the two nodes understand each other. Whether they belong to the same cluster, and whether
 * their disks may take part in it, is for their admission processes to find out over the new connection.
 */

import { bytes, type Codec, type NodeId, oneOf, struct, text, uint, union } from "@quorate/kernel";

import { differencesOf, type SharedSetting, sharedSettingsCodec } from "./shared-settings.ts";

/** Versions of the frames and messages that this build supports. */
export const OLDEST_VERSION = 6;
export const NEWEST_VERSION = 6;

/** The first bytes of a hello. */
export const MAGIC: Uint8Array = Uint8Array.from("QUORATE\n", (c) => c.charCodeAt(0));

export interface Identity {
  readonly node: NodeId;
  /** The operator's name or token for the cluster. */
  readonly clusterToken: string;
  /** The random id of the node's present start. */
  readonly run: string;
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

/** `wrongNode` replaces the other reasons if the dialler has reached a node that is not the member that it wanted. */
const REFUSALS = ["version", "wrongNode", "certificate", "settings"] as const;

export type Answer =
  | {
      readonly type: "welcome";
      readonly version: number;
      readonly identity: Identity;
      readonly settings: readonly SharedSetting[];
    }
  | { readonly type: "refused"; readonly reason: (typeof REFUSALS)[number]; readonly text: string };

export type Refused = Extract<Answer, { type: "refused" }>;

/** Maximum length of a hello or its answer. */
export const HANDSHAKE_BYTES = 16_384;
/** Maximum length of a later frame from a node that has not been admitted. It has room for a report on 1,000 groups. */
export const REPORT_BYTES: number = 1 << 20;
/** Timeout for a connection, handshake included. */
export const HANDSHAKE_MS = 5000;

const identityCodec = struct<Identity>({ node: text, clusterToken: text, run: text });

/** The start of a hello. Its layout must stay the same in all later protocol versions. */
const greetingCodec = struct<Omit<Hello, "settings">>({
  magic: bytes,
  oldest: uint,
  newest: uint,
  identity: identityCodec,
  to: text,
});

/**
 * Encodes and decodes a hello. It also accepts hellos of other versions, so that their senders can be given an answer.
 */
export const helloCodec: Codec<Hello> = {
  write(writer, hello) {
    greetingCodec.write(writer, hello);
    sharedSettingsCodec.write(writer, hello.settings);
  },
  read(reader) {
    const greeting = greetingCodec.read(reader);
    const settings = greeting.newest < OLDEST_VERSION ? [] : sharedSettingsCodec.read(reader);
    reader.take(reader.left);
    return { ...greeting, settings };
  },
};

export const answerCodec: Codec<Answer> = union<Answer>({
  welcome: [1, { version: uint, identity: identityCodec, settings: sharedSettingsCodec }],
  refused: [2, { reason: oneOf(REFUSALS), text }],
});

/**
 * Returns the reason to reject a hello, or undefined to accept it.
 * @param certificateFault - Why the dialler's certificate does not prove its name, if it does not.
 */
export function checkHello(
  hello: Hello,
  own: Identity,
  settings: readonly SharedSetting[],
  certificateFault: string | undefined,
): Refused | undefined {
  const refusal = refusalOf(hello, own, settings, certificateFault);
  if (refusal === undefined) return undefined;
  // If the dialler has reached the wrong node, any other mismatch is beside the point.
  if (hello.to !== own.node) return refuse("wrongNode", `this is ${own.node}, not ${hello.to}: check the addresses`);
  if (hello.identity.clusterToken === own.clusterToken) return refusal;
  return refuse("wrongNode", `${hello.identity.node} does not belong to the cluster of ${own.node}`);
}

function refusalOf(
  hello: Hello,
  own: Identity,
  settings: readonly SharedSetting[],
  certificateFault: string | undefined,
): Refused | undefined {
  const { node, clusterToken } = hello.identity;
  if (certificateFault !== undefined) return refuse("certificate", certificateFault);
  if (hello.newest < OLDEST_VERSION || hello.oldest > NEWEST_VERSION) {
    const versions = `${own.node} supports protocol versions ${OLDEST_VERSION} to ${NEWEST_VERSION}`;
    const remedy = "stop all members and start them with the same release";
    return refuse("version", `${versions}, ${node} ${hello.oldest} to ${hello.newest}: ${remedy}`);
  }
  // A foreign node's settings are its own business, and its admission process may still have something to tell.
  if (hello.to !== own.node || clusterToken !== own.clusterToken) return undefined;
  const [difference] = differencesOf([own.node, settings.filter(({ isFixed }) => isFixed)], [node, hello.settings]);
  if (difference === undefined) return undefined;
  return refuse(
    "settings",
    `${difference}: all members need the same value; a founder that began with a wrong one also needs an empty data directory`,
  );
}

function refuse(reason: Refused["reason"], why: string): Refused {
  return { type: "refused", reason, text: why };
}
