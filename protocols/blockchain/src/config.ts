/** The settings that all consensus engines share, with their units and the effect of changing them. */

import { checkWholeNumber, type NodeId, type OptionNames, withDefaults } from "@quorate/kernel";

import type { Block } from "./block.ts";
import type { Validator } from "./seals.ts";
import { type Crypto, LONGEST_TEXT, type Signer } from "./crypto.ts";
import type { ConsensusState } from "./state.ts";

export interface ChainConfig {
  readonly crypto: Crypto;
  /** The key with which this node signs. Without one, the node only follows the chain. */
  readonly signer?: Signer;
  /** The genesis block. Must be the same on every node. */
  readonly genesis: Block;
  /**
   * A block at which a new node starts instead of the genesis block, skipping everything before it. The execution layer
   * must have the state after this block. Take the checkpoint from a node that you trust, or verify it with `beginAt`.
   */
  readonly checkpoint?: ChainCheckpoint;
  /**
   * The other validators, which receive each of this node's blocks and votes. A `peers` request replaces this list. A
   * node that only follows the chain needs no peers, if a gossip layer gives it neighbours.
   */
  readonly peers: readonly NodeId[];

  /**
   * This node treats a block as final once this many blocks follow it. A lower value frees memory and answers clients
   * sooner. But nodes that are partitioned for more blocks than this keep different chains for ever. Proof of stake
   * ignores the setting, because its blocks are final at once.
   */
  readonly finalityDepth: number;

  /**
   * Time between two blocks while no validator has anything to put into one, as a multiple of 1000. A high value saves
   * disk space on an idle chain. If you set it, the execution layer must send `wanted` when it has transactions. By
   * default, empty blocks come as often as others. Proof of work ignores the setting.
   */
  readonly emptyPeriodMs?: number;

  /**
   * How far a block's timestamp may be ahead of this node's clock. A block that is further ahead is ignored until the
   * clock catches up.
   */
  readonly maxAheadMs: number;

  /** Interval at which a node sends its head to its peers. It bounds how long a lost message can go unnoticed. */
  readonly statusMs: number;
  /** How long a node may take to answer a request for blocks, before it is asked again. */
  readonly fetchMs: number;
  /**
   * If a request for blocks goes unanswered for this long, a second node is asked as well. A node that has just
   * delivered a full batch gets `fetchMs` instead. If the value is too low, blocks arrive twice.
   */
  readonly hedgeMs: number;
  /**
   * Maximum number of blocks in one message. `batchBytes` limits their total size, but a single larger block is
   * still sent. Another node is sent at most 4 times `batchBytes`, and 16 times `batchBlocks`, in a second.
   */
  readonly batchBlocks: number;
  readonly batchBytes: number;

  /** The engine checkpoints its log each time that it has written this many records. */
  readonly checkpointRecords: number;
}

/** A final block, and the state of the engine after it. */
export interface ChainCheckpoint {
  readonly block: Block;
  readonly state: ConsensusState;
  /** The validator changes that the block's payload makes. */
  readonly updates: readonly Validator[];
}

export const CHAIN_DEFAULTS: Omit<ChainConfig, "crypto" | "signer" | "genesis" | "checkpoint" | "peers"> = {
  finalityDepth: 64,
  maxAheadMs: 15_000,
  statusMs: 1_000,
  fetchMs: 5_000,
  hedgeMs: 300,
  batchBlocks: 64,
  batchBytes: 1 << 20,
  checkpointRecords: 1_000,
};

const WITHOUT_DEFAULT: OptionNames<
  Pick<ChainConfig, "crypto" | "signer" | "genesis" | "checkpoint" | "peers" | "emptyPeriodMs">
> = { crypto: true, signer: true, genesis: true, checkpoint: true, peers: true, emptyPeriodMs: true };
/** The durations that are compared with the timestamps of blocks, which count whole seconds. */
const IN_SECONDS: ReadonlySet<string> = new Set(["periodMs", "emptyPeriodMs", "blockMs"]);

/**
 * Checks an engine's settings, and fills in their defaults.
 * @param required - An object with a key for each setting that only this engine has, and that has no default.
 * @throws TypeError if a setting is unknown or missing, or RangeError if a number is invalid.
 */
export function checkedSettings<Defaults extends object, Given extends object>(
  defaults: Defaults,
  given: Given,
  required: object = {},
): Defaults & Given {
  const all = withDefaults(defaults, given, { ...WITHOUT_DEFAULT, ...required });
  const missing = ["crypto", "genesis", "peers", ...Object.keys(required)].find((name) => !(name in all));
  if (missing !== undefined) throw new TypeError(`blockchain.${missing} is required`);
  checkNumbers(all);
  // The cast is safe because the settings of every engine include these.
  checkLengths(all as unknown as Pick<ChainConfig, "crypto" | "signer">);
  return all;
}

/** @throws RangeError if other nodes would refuse this node's hashes, address or signatures for their length. */
function checkLengths({ crypto, signer }: Pick<ChainConfig, "crypto" | "signer">): void {
  const hash = crypto.hash(new Uint8Array(0));
  if ([hash, signer?.address ?? "", signer?.sign(hash) ?? ""].every(({ length }) => length <= LONGEST_TEXT)) return;
  throw new RangeError(`a blockchain's hashes, addresses and signatures may have at most ${LONGEST_TEXT} characters`);
}

/**
 * Checks that every numeric setting is a positive integer; `finalityDepth` may also be 0.
 * @throws RangeError that names the invalid setting.
 */
export function checkNumbers(settings: object): void {
  for (const [name, value] of Object.entries(settings)) {
    if (typeof value !== "number") continue;
    checkWholeNumber(`blockchain.${name}`, value, name === "finalityDepth" ? 0 : 1);
    if (IN_SECONDS.has(name) && value % 1000 !== 0) {
      throw new RangeError(
        `blockchain.${name} is ${value}, but must be a multiple of 1000, because timestamps count seconds`,
      );
    }
  }
}
