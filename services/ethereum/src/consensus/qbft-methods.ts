/** The methods of Besu's `qbft_` namespace that only read. They exist on a `bft` chain. */

import { numberOf } from "../chain/executed-block.ts";
import { findBlock } from "../rpc/block-parameter.ts";
import { invalidParams, refused } from "../rpc/errors.ts";
import { hex } from "../rpc/format.ts";
import type { Methods } from "../rpc/method.ts";
import { hash, quantity, required } from "../rpc/parameters.ts";
import type { OpenExecution } from "./consensus-adapter.ts";
import { storedBlock } from "./engine-blocks.ts";
import type { ValidatorMonitor } from "./validator-monitor.ts";

/** The number of blocks that `qbft_getSignerMetrics` covers by default, as in Besu. */
const USUAL_BLOCKS = 100;
/** One call reads at most this many blocks. */
const BLOCKS_MAX = 1000;

export function qbftMethods({ client, store }: OpenExecution, monitor: ValidatorMonitor): Methods {
  const { chain } = client;
  const { history } = monitor;
  /** Resolves a tag or a number to a height, without reading the block, which this node may not have executed. */
  const heightOf = (value: unknown): number => {
    if (value === "earliest") return 0;
    if (["latest", "pending", "safe", "finalized"].some((tag) => tag === value)) return numberOf(chain.head);
    return Number(typeof value === "string" && /^\d+$/.test(value) ? value : quantity(value, "block"));
  };
  const validatorsOf = async (height: number): Promise<readonly string[] | null> => {
    if (height > numberOf(chain.head)) return null;
    if (height > history.height && numberOf(chain.head) - history.height > BLOCKS_MAX) {
      throw refused(`this node has indexed the validators only up to block ${history.height}: try again later`);
    }
    if (height > history.height) await history.extend(height);
    return history.validatorsOf(height) ?? null;
  };
  return {
    qbft_getValidatorsByBlockNumber: (params) => {
      const block = required(params, 0);
      return block === "pending" ? monitor.validators : validatorsOf(heightOf(block));
    },
    qbft_getValidatorsByBlockHash: async (params) => {
      const block = await findBlock(client, hash(required(params, 0), "block hash"));
      return block !== undefined && (await chain.isCanonical(block)) ? validatorsOf(numberOf(block)) : null;
    },
    qbft_getPendingVotes: () => {
      return Object.fromEntries(monitor.openVotes.map(({ candidate, authorize }) => [candidate, authorize]));
    },
    qbft_getSignerMetrics: async ([from, to]) => {
      // As in Besu, the range ends before its second block.
      const end = Math.min(heightOf(to ?? "latest"), numberOf(chain.head));
      const first = from === undefined || from === null ? Math.max(0, end - USUAL_BLOCKS) : heightOf(from);
      if (first >= end || end - first > BLOCKS_MAX) {
        throw invalidParams(`invalid block range: it must have from 1 to ${BLOCKS_MAX} blocks`);
      }
      const validators = (await validatorsOf(end - 1)) ?? [];
      const proposed = new Map(validators.map((address) => [address, { count: 0, last: 0 }]));
      for (let height = Math.max(1, first); height < end; height++) {
        const { proposer } = (await storedBlock(store, height))!;
        proposed.set(proposer, { count: (proposed.get(proposer)?.count ?? 0) + 1, last: height });
      }
      return Array.from(proposed, ([address, { count, last }]) => {
        return { address, proposedBlockCount: hex(count), lastProposedBlockNumber: hex(last) };
      });
    },
  };
}
