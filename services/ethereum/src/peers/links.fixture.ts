/** Starts the links of a chain's nodes, without a chain behind them. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import type { Signer } from "@quorate/blockchain";
import { formatAddress, PeerWarnings } from "@quorate/net";
import { ANY_PORT } from "@quorate/testkit/service";
import { until } from "@quorate/testkit/wait";

import { derivedKey, signerOf } from "../consensus/identity.ts";
import type { ListedPeer } from "./listed-peer.ts";
import { type LinkOptions, PeerLinks, type Sender, validatorName } from "./peer-links.ts";

export const CHAIN = "0x01";
/** The keys of three validators, and one that is no validator's. */
export const [A, B, C, OUTSIDER] = [signer("a"), signer("b"), signer("c"), signer("outsider")];

function signer(name: string): Signer {
  return signerOf(derivedKey("test", name));
}

export interface Linked extends ListedPeer {
  readonly links: PeerLinks;
  readonly received: readonly (Sender & { readonly text: string })[];
  readonly unreachable: readonly string[];
  readonly send: (to: string, text: string) => void;
}

/** Starts a node that knows A, B and C as validators. The result also serves as its entry in another node's list. */
export async function startLinks(
  t: TestContext,
  key: Signer | undefined,
  options: Partial<LinkOptions> = {},
): Promise<Linked> {
  const received: Linked["received"][number][] = [];
  const unreachable: string[] = [];
  const links = new PeerLinks({
    chain: CHAIN,
    signer: key,
    tls: undefined,
    warnings: new PeerWarnings(() => {}),
    listed: [],
    acceptsFollowers: false,
    onMessage: (from, bytes) => received.push({ ...from, text: Buffer.from(bytes).toString() }),
    onUnreachable: (address) => unreachable.push(address),
    onError: (error) => assert.fail(String(error)),
    ...options,
  });
  t.after(() => links.close());
  links.setValidators([A.address, B.address, C.address]);
  const address = formatAddress(await links.listen(ANY_PORT, "127.0.0.1"));
  const send = (to: string, text: string): void => links.send(to, () => Buffer.from(text));
  return { links, address, key: key?.address, received, unreachable, send };
}

export function isLinked({ links }: Linked, { address }: Signer): boolean {
  return links.senderAt(validatorName(address)) !== undefined;
}

/** Waits until a node has failed to connect to a listed peer, and returns the reason. */
export function problemOf({ links }: Linked): Promise<string> {
  return until("a peer is refused", () => [...links.problems.values()][0]);
}

/** Waits for a message, and returns who sent it. */
export function senderOf({ received }: Linked, text: string): Promise<Sender> {
  return until(`${text} arrives`, () => received.find((each) => each.text === text));
}
