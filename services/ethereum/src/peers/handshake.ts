/**
 * The handshake with which two nodes of a chain prove their validator keys. It runs inside TLS 1.3, whose certificates
 * play no part in it. The dialling node sends a hello, and the other answers with a welcome or a refusal.
 *
 * Each side signs a secret that TLS derives from both sides' fresh key shares (an exporter, RFC 8446 §7.5). The
 * signature is therefore worthless on any other connection: it can be neither replayed, nor relayed by a node in the
 * middle.
 *
 * A node in the middle can still forward the encrypted bytes, and drop them later. So a hello also names the key that
 * the dialling node expects at this address, and any other node refuses it. A hostile peer therefore cannot make an
 * honest validator's connection to a third one run through its own machine.
 */

import type { TLSSocket } from "node:tls";

import type { Signer } from "@quorate/blockchain";
import { type Codec, struct, text, uint, union, utf8 } from "@quorate/kernel";

import { crypto } from "../consensus/identity.ts";

/** The maximum size of a hello and of its answer. */
export const HANDSHAKE_BYTES = 1024;

/**
 * The version of the handshake and of all messages after it. Every version's hello must begin with this number, and the
 * refusal `version` must keep its tag. A later release can then fall back to a version that its peer speaks.
 */
export const WIRE_VERSION = 1;

export interface Hello {
  readonly version: number;
  /** The hash of the genesis block. */
  readonly chain: string;
  /** A random id of the dialling node's process, by which a node notices that it has dialled itself. */
  readonly run: string;
  /** The `host:port` at which the dialling node says that it listens. */
  readonly address: string;
  /** The key that the other node must prove, or "" if any node will do. */
  readonly expected: string;
  /** The dialling node's own key and its proof. Both are "" if it stays anonymous. */
  readonly key: string;
  readonly signature: string;
}

/**
 * The reasons for a refusal, as the refused node reports them. Only their names travel, so no peer writes into a log.
 */
export const REFUSALS = {
  chain: "it is on a different chain: compare --chain, --validators, --genesis-file and the other chain parameters",
  self: "it is this node",
  key: "it does not have the key that --peers names for it",
  proof: "the proof of the validator key is invalid, as it is behind a proxy that ends TLS",
  followers: "it accepts only validators and the keys in its --peers: use a node with --accept-followers",
  certificate: "it runs with --client-cert-auth, and does not trust the certificate in this node's --cert-file",
  version: "it does not speak this release's version of the protocol between nodes: upgrade the older of the two",
} as const;

export type Refusal = keyof typeof REFUSALS;

/** The `signature` proves the expected key, and is "" if the hello expected none. */
export type Answer = { readonly type: "welcome"; readonly signature: string } | { readonly type: Refusal };

export const HELLO: Codec<Hello> = struct<Hello>({
  version: uint,
  chain: text,
  run: text,
  address: text,
  expected: text,
  key: text,
  signature: text,
});

export const ANSWER: Codec<Answer> = union<Answer>({
  welcome: [1, { signature: text }],
  chain: [2, {}],
  self: [3, {}],
  key: [4, {}],
  proof: [5, {}],
  followers: [6, {}],
  certificate: [7, {}],
  version: [8, {}],
});

/**
 * What a signature says: on this connection of this chain, I am the side that dials, or accepts as, the expected key.
 */
export interface Claim extends Pick<Hello, "chain" | "expected"> {
  readonly side: "dials" | "accepts";
}

export function prove(socket: TLSSocket, claim: Claim, signer: Signer): string {
  return signer.sign(hashOf(socket, claim));
}

export function isProven(socket: TLSSocket, claim: Claim, key: string, signature: string): boolean {
  return crypto.verify(key, hashOf(socket, claim), signature);
}

/**
 * The text begins with words that no vote, proposal or block begins with, so a proof can never pass for one of those.
 */
function hashOf(socket: TLSSocket, { chain, expected, side }: Claim): string {
  const secret = socket.exportKeyingMaterial(32, "EXPORTER-quorate-chain-link", Buffer.alloc(0)).toString("hex");
  return crypto.hash(utf8(["quorate chain link", chain, side, expected, secret].join(" ")));
}
