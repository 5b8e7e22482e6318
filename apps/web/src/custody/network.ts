/**
 * Four simulated validators that agree on transfers by proof of stake, in virtual time. They run the same
 * `ProofOfStake` class as production.
 */

import {
  type Block,
  type EngineOutput,
  type EngineRequest,
  type EngineVocabulary,
  type Hash,
  type Header,
  ProofOfStake,
  stakeGenesis,
} from "@quorate/blockchain";
import { bytes, type Codec, decode, encode, list, MalformedInput, struct, uint } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { Custody, type Roots, type Transfer, transferCodec } from "./custody.ts";
import { crypto, signerNamed } from "./identity.ts";

const VALIDATORS = ["v1", "v2", "v3", "v4"];
/** A block's payload: the transfers that the block adds, and the Merkle roots over all transfers so far. */
interface Payload extends Roots {
  readonly added: readonly Transfer[];
}

const treeCodec = struct<Roots["items"]>({ size: uint, root: bytes });
const payloadCodec: Codec<Payload> = struct<Payload>({
  transfers: treeCodec,
  items: treeCodec,
  added: list(transferCodec),
});

const START_S = 1_767_225_600;

export const GENESIS: Block = stakeGenesis(
  crypto,
  VALIDATORS.map((name) => ({ address: signerNamed(name).address, power: 1 })),
  { timestamp: START_S, payload: new Uint8Array(0) },
);

export class Network {
  /** The blocks that the first validator has finalized, oldest first. */
  readonly blocks: Block[] = [];
  custody: Custody = new Custody();
  private readonly waiting = new Set<Transfer>();
  /** Each block that a validator has executed, with the custody state after it, by block hash. */
  private readonly executed = new Map<Hash, { readonly block: Block; readonly custody: Custody }>();
  private readonly simulation: Simulation<EngineVocabulary, ProofOfStake>;

  constructor() {
    this.simulation = new Simulation<EngineVocabulary, ProofOfStake>({
      seed: 1,
      nodes: VALIDATORS,
      create: (self) => {
        const peers = VALIDATORS.filter((node) => node !== self);
        return new ProofOfStake({ crypto, signer: signerNamed(self), genesis: GENESIS, peers });
      },
      onOutput: (node, output) => this.onOutput(node, output),
    });
    for (const node of VALIDATORS) this.ask(node, { type: "clock", unixMs: START_S * 1000 });
  }

  runFor(ms: number): void {
    this.simulation.runFor(ms);
  }

  submit(transfer: Transfer): void {
    this.waiting.add(transfer);
  }

  private ask(node: string, request: EngineRequest): void {
    this.simulation.request(node, request);
  }

  private onOutput(node: string, output: EngineOutput): void {
    switch (output.type) {
      case "build": {
        const { parent, timestamp } = output;
        const { added, custody } = this.executable(this.after(parent));
        const payload = encode(payloadCodec, { ...custody.roots, added });
        return this.ask(node, { type: "built", parent, timestamp, payload });
      }
      case "validate": {
        const { hash, block } = output;
        const custody = afterBlock(this.after(block.parent), block);
        if (custody !== undefined) this.executed.set(hash, { block, custody });
        return this.ask(node, { type: "verdict", hash, isValid: custody !== undefined });
      }
      case "head": {
        if (node !== VALIDATORS[0]) return;
        for (const hash of output.added) this.blocks.push(this.executed.get(hash)!.block);
        this.custody = this.after(output.head.hash);
        // Drop the waiting transfers that are no longer valid. This includes those that are now in the chain.
        for (const each of this.waiting) {
          if (this.custody.with(each) === undefined) this.waiting.delete(each);
        }
        return;
      }
      default:
        // No other output needs an answer: this network has no faults, so nodes never request old blocks.
        return;
    }
  }

  private after(hash: Hash): Custody {
    return this.executed.get(hash)?.custody ?? new Custody();
  }

  private executable(before: Custody): { readonly added: readonly Transfer[]; readonly custody: Custody } {
    const added: Transfer[] = [];
    let custody = before;
    for (const transfer of this.waiting) {
      const next = custody.with(transfer);
      if (next === undefined) continue;
      custody = next;
      added.push(transfer);
    }
    return { added, custody };
  }
}

/**
 * Reads the Merkle roots from a block's payload, or returns undefined if the payload does not match the verified
 * header. The payload may therefore come from any node.
 */
export function rootsIn(header: Header, payload: Uint8Array): Roots | undefined {
  return crypto.hash(payload) === header.payloadHash ? readPayload(payload) : undefined;
}

/** Returns the custody state after a block, or undefined if the block is invalid. */
function afterBlock(before: Custody, { payload }: Block): Custody | undefined {
  const read = readPayload(payload);
  let custody: Custody | undefined = before;
  for (const transfer of read?.added ?? []) custody = custody?.with(transfer);
  if (read === undefined || custody === undefined) return undefined;
  const expected = encode(payloadCodec, { ...custody.roots, added: read.added });
  return crypto.hash(expected) === crypto.hash(payload) ? custody : undefined;
}

function readPayload(payload: Uint8Array): Payload | undefined {
  try {
    return decode(payloadCodec, payload);
  } catch (error) {
    if (error instanceof MalformedInput) return undefined;
    throw error;
  }
}
