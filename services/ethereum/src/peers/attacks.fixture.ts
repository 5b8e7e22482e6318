/** The ways in which `hostile-validator.fixture.ts` attacks the other nodes of a chain. */

import { randomBytes } from "node:crypto";

import { createFeeMarket1559Tx } from "@ethereumjs/tx";
import { createCustomCommon, Mainnet } from "@ethereumjs/common";
import { type Input, RLP } from "@ethereumjs/rlp";
import { hexToBytes } from "@ethereumjs/util";
import { type Block, type EngineVocabulary, type Signer, signVote } from "@quorate/blockchain";

import { crypto, newKey } from "../consensus/identity.ts";
import type { Packet } from "../consensus/overlay.ts";
import { DEVELOPMENT_KEYS } from "../development/accounts.ts";

/** What the attacker knows about the chain, which it follows like any other node. */
interface View {
  /** The genesis block's hash. */
  readonly chain: string;
  readonly chainId: number;
  readonly signer: Signer;
  readonly head: Block;
}

export interface Attack {
  /** Returns packets that the attacker repeats as fast as each validator reads them. It is called for each new head. */
  readonly flood?: (view: View) => readonly Packet[];
  /** The number of nodes without a key that send the same packets. */
  readonly unknownNodes?: number;
  /** Changes the payloads that the attacker proposes. */
  readonly payload?: (honest: Uint8Array, chainId: number) => Uint8Array;
  /** Whether the attacker votes on its own proposals, and hides both from the first of its peers. */
  readonly isSelective?: boolean;
}

const MIB = 1 << 20;
const MILLION = 1_000_000;
/** The position of `blobGasUsed` in a header. */
const BLOB_GAS_USED = 17;

/** Unless an attack says otherwise, the attacker neither proposes nor votes, so that it never helps the chain. */
export const ATTACKS = {
  "oversized-votes": {
    flood: (view) => times(5, (i) => votes(view, 2, [{ round: 1 + i, hash: "x".repeat(14 * MIB) }])),
  },
  "padded-headers": { payload: padded },
  "slow-blocks": { payload: slow },
  "false-heights": {
    flood: ({ head }) => [
      { type: "gossip", message: { type: "join" } },
      engine({ type: "status", head: { hash: anyHash(), height: MILLION } }),
      engine({ type: "blocks", blocks: [head], height: MILLION }),
      engine({ type: "wanted", height: MILLION }),
    ],
    unknownNodes: 1,
  },
  "repeated-votes": {
    flood: (view) => {
      const contradicting = () => times(32, (i) => ({ round: i >> 1, hash: anyHash() }));
      return [votes(view, 1, contradicting()), votes(view, 2, contradicting())];
    },
  },
  "withheld-votes": { isSelective: true },
  "large-proposals": { flood: (view) => times(4, (i) => proposal(view, i, 9 * MIB)) },
  requests: { flood: requests },
  transactions: {
    flood: ({ chainId }) => [
      { type: "gossip", message: { type: "transactions", transactions: (unfunded ??= unfundedOf(chainId)) } },
      { type: "gossip", message: { type: "announce", hashes: times(1000, anyHash) } },
    ],
  },
  "relayed-gossip": {
    flood: () => {
      const nodes = times(1024, (i) => String(i).padEnd(300, "x"));
      return [{ type: "gossip", message: { type: "shuffle", origin: "nobody", nodes, ttl: 5 } }];
    },
    unknownNodes: 2,
  },
  "unknown-nodes": { flood: (view) => [...requests(view), proposal(view, 0, 15 * MIB)], unknownNodes: 16 },
} as const satisfies Readonly<Record<string, Attack>>;

/** Transactions with valid signatures that no pool takes. They are signed only once, because that is slow. */
let unfunded: readonly Uint8Array[] | undefined;

function unfundedOf(chainId: number): readonly Uint8Array[] {
  const [common, key] = [createCustomCommon({ chainId }, Mainnet), newKey()];
  const fields = { gasLimit: 100_000, maxFeePerGas: 10n ** 11n, value: 1 };
  return times(500, (nonce) =>
    createFeeMarket1559Tx({ ...fields, nonce }, { common })
      .sign(key)
      .serialize(),
  );
}

/** Signs prevotes for the height that is `ahead` of the head. */
function votes(
  { chain, signer, head }: View,
  ahead: number,
  choices: readonly { readonly round: number; readonly hash: string }[],
): Packet {
  const height = head.height + ahead;
  const signed = choices.map((choice) => signVote(crypto, chain, signer, { kind: "prevote", height, ...choice }));
  return engine({ type: "votes", height, votes: signed });
}

/** Returns a proposal for the height after the next, which the receiver cannot check yet and so has to keep. */
function proposal({ head }: View, round: number, bytes: number): Packet {
  const height = head.height + 2;
  const block = { ...head, height, proof: { round: 0, signatures: [] }, payload: new Uint8Array(bytes) };
  return engine({ type: "proposal", proposal: { height, round, block, validRound: -1, signature: "" } });
}

/** Returns small requests that have large answers, or that the receiver passes on to its neighbours. */
function requests({ head }: View): readonly Packet[] {
  return [
    { type: "gossip", message: { type: "join" } },
    engine({ type: "fetch", from: 1 }),
    engine({ type: "fetch", from: Math.max(1, head.height - 3) }),
    { type: "download", message: { type: "blocks", id: 1, from: 1, count: 256 } },
    { type: "download", message: { type: "headers", id: 2, from: 1, count: 256 } },
  ];
}

function padded(payload: Uint8Array): Uint8Array {
  // The cast is safe because this node has built the payload.
  const [header, transactions] = RLP.decode(payload) as [Uint8Array[], Input[]];
  return RLP.encode([header.with(BLOB_GAS_USED, Uint8Array.of(0, ...header[BLOB_GAS_USED]!)), transactions]);
}

/**
 * Replaces a block's transactions by two that take seconds each. The header is then wrong, so they are never paid for.
 */
function slow(payload: Uint8Array, chainId: number): Uint8Array {
  const common = createCustomCommon({ chainId }, Mainnet);
  // The input of the precompiled contract BLAKE2F begins with its number of rounds, each of which costs one gas.
  const data = Buffer.alloc(213);
  data.writeUInt32BE(14_000_000);
  const fields = { to: `0x${"9".padStart(40, "0")}`, data, gasLimit: 14_100_000, maxFeePerGas: 10n ** 11n } as const;
  const key = hexToBytes(DEVELOPMENT_KEYS.at(-1)!);
  const signed = times(2, (nonce) => createFeeMarket1559Tx({ ...fields, nonce }, { common }).sign(key));
  return RLP.encode([RLP.decode(payload)[0], signed.map((tx) => tx.serialize())]);
}

function engine(message: EngineVocabulary["Message"]): Packet {
  return { type: "engine", message };
}

function anyHash(): string {
  return `0x${randomBytes(32).toString("hex")}`;
}

function times<T>(length: number, make: (i: number) => T): readonly T[] {
  return Array.from({ length }, (_, i) => make(i));
}
