/** The operator API of an Ethereum chain, which the `quorate chain` command calls. */

import type { Validator } from "@quorate/blockchain";
import { done, type Operation, operation, type OperationOutcome, refused } from "@quorate/service";
import { reasonOf } from "@quorate/service/settings";
import * as v from "valibot";

import { SkippedBlock } from "./chain/chain.ts";
import type { ChainInspection } from "./consensus/inspection.ts";

const address = v.pipe(v.string(), v.regex(/^0x[0-9a-fA-F]{40}$/, "must be an address, 0x…"));
const block = v.pipe(v.string(), v.regex(/^(\d{1,15}|0x[0-9a-f]{64})$/, "must be a height or hash"));
const stakeChange = v.strictObject({
  change: v.picklist(["deposit", "exit", "withdraw"]),
  wei: v.pipe(v.string(), v.regex(/^\d{1,40}$/, "must be a number of wei")),
});

/**
 * Returns the operations that the node serves under `/ethereum`.
 * @param opened - Returns the chain, or undefined while it is still being opened or downloaded.
 */
export function ethereumOperations(opened: () => ChainInspection | undefined): readonly Operation[] {
  const onChain = <T>(
    path: string,
    schema: v.GenericSchema<unknown, T>,
    run: (chain: ChainInspection, body: T) => Promise<OperationOutcome>,
  ): Operation =>
    operation(path, schema, async (body) => {
      const chain = opened();
      if (chain === undefined) {
        return refused(503, "starting", "this node is opening or downloading its chain; try again later");
      }
      return run(chain, body).catch((error: unknown) => {
        if (error instanceof SkippedBlock) return refused(404, "unknown", error.message);
        throw error;
      });
    });
  return [
    onChain("/ethereum/blocks", v.strictObject({ count: v.number() }), async (chain, { count }) => {
      return done({ blocks: await chain.blocks(Math.min(count, 1000)) });
    }),
    onChain("/ethereum/block", v.strictObject({ block }), async (chain, body) => {
      const found = await chain.block(body.block);
      return found === undefined ? refused(404, "unknown", `this chain has no block ${body.block}`) : done(found);
    }),
    onChain("/ethereum/account", v.strictObject({ address }), async (chain, body) => {
      return done(await chain.account(body.address));
    }),
    onChain("/ethereum/proof", v.strictObject({ address }), async (chain, body) => {
      return done(await chain.prove(body.address));
    }),
    onChain("/ethereum/validators", v.strictObject({}), async (chain) => {
      return done({ validators: await chain.validators(), ...chain.report?.() });
    }),
    onChain("/ethereum/resume", v.strictObject({}), async (chain) => {
      const outcome = await chain.resume();
      return typeof outcome === "string" ? refused(409, "restored", outcome) : done({ wasAbstaining: outcome });
    }),
    onChain("/ethereum/stake", stakeChange, async (chain, { change, wei }) => {
      try {
        const transaction = await chain.stake(change, BigInt(wei));
        if (transaction !== undefined) return done({ transaction });
      } catch (error) {
        return refused(409, "refused", reasonOf(error));
      }
      return refused(409, "refused", "this node has no validator key, or its chain does not use proof of stake");
    }),
    onChain("/ethereum/vote", v.strictObject({ address, authorize: v.boolean() }), async (chain, body) => {
      if (await chain.vote(body.address, body.authorize)) {
        return done({ votesNeeded: votesNeeded(await chain.validators()) });
      }
      return refused(
        409,
        "refused",
        "this node is not a validator, or the account was expelled for a double vote; proof of work has no votes",
      );
    }),
  ];
}

/** Returns the smallest number of validators that have more than half of the voting power. */
function votesNeeded(validators: readonly Validator[]): number {
  const powers = validators.map(({ power }) => power).toSorted((a, b) => b - a);
  let missing = powers.reduce((sum, power) => sum + power, 0) / 2;
  return 1 + powers.findIndex((power) => (missing -= power) < 0);
}
