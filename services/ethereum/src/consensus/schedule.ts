/**
 * The changes that a chain's genesis file schedules after block 0: its transitions, and a later hardfork. Operators add
 * them while the chain runs, so the genesis hash cannot cover them. Instead, a node checks that its operator has not
 * rewritten the past, and compares its schedule with those of its peers.
 *
 * Different periods or hardforks cannot split a chain, because every block still needs a quorum of the same validators.
 * Different validators can, so a node that has replaced them watches whether the former ones agree.
 */

import { type Codec, struct, text, utf8 } from "@quorate/kernel";
import { ServerError } from "@quorate/service/settings";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import type { ChainTransition } from "../genesis/parameters.ts";
import type { Store } from "../storage/store.ts";
import { crypto } from "./identity.ts";

/** What a node tells its peers about its schedule. */
export interface ScheduleClaim {
  /** The digest of the whole schedule. */
  readonly all: string;
  /** The digests of the last transitions that replace the validators, separated by spaces. */
  readonly validators: string;
}

export const claimCodec: Codec<ScheduleClaim> = struct<ScheduleClaim>({ all: text, validators: text });

interface Changes {
  readonly transitions: readonly ChainTransition[];
  readonly osakaTime?: number | undefined;
}

const STORED = "mschedule";
const DIGEST_LENGTH = 16;
/** A claim names at most this many transitions, so that it has a bounded size. */
const CLAIMED_MAX = 32;

export class Schedule {
  readonly claim: ScheduleClaim;
  private readonly changes: Changes;
  private readonly replacements: readonly ChainTransition[];

  constructor({ transitions, osakaTime }: Changes) {
    this.changes = { transitions, osakaTime };
    this.replacements = replacementsIn(transitions);
    const validators = this.replacements.slice(-CLAIMED_MAX).map(digestOf).join(" ");
    this.claim = { all: digestOf(this.changes), validators };
  }

  /**
   * Records this schedule in the store, in place of the one from the last start.
   * @throws ServerError if the two give a block up to `head` different validators or hardforks. Periods may differ, because
   * they never decide whether a block is valid.
   */
  async adopt(store: Store, { block: { header } }: ExecutedBlock): Promise<void> {
    const [stored, own] = [await store.get(STORED), JSON.stringify(this.changes)];
    const last = stored === undefined ? undefined : Buffer.from(stored).toString();
    if (last === own) return;
    const pastOf = ({ transitions, osakaTime = Infinity }: Changes): string => {
      const passed = replacementsIn(transitions).filter(({ block }) => block <= header.number);
      return JSON.stringify({ transitions: passed, ...(osakaTime <= header.timestamp && { osakaTime }) });
    };
    // The cast is safe because this method wrote the text.
    const past = pastOf(last === undefined ? { transitions: [] } : (JSON.parse(last) as Changes));
    if (header.number > 0n && past !== pastOf(this.changes)) {
      const reason =
        `the genesis file changes the past: this node has block ${header.number} of the time ${header.timestamp}, which followed ${past}. ` +
        "Keep those entries, and give new ones a later block or osakaTime. If the other nodes did follow this file, start with an empty data directory";
      throw new ServerError({ code: "settings", reason });
    }
    await store.write([[STORED, Buffer.from(own)]]);
  }

  /**
   * Says why this node may be on a chain of its own, or returns "". That is so if it has replaced the validators, and at
   * least a third of the former ones say that they have not. Fewer could all be lying.
   * @param height - The height of the head.
   * @param claims - What the connected nodes say, by their validator keys.
   * @param validatorsOf - Returns the validators that decided on a block, or undefined if they are not known yet.
   */
  split(
    height: number,
    claims: ReadonlyMap<string, ScheduleClaim>,
    validatorsOf: (height: number) => readonly string[] | undefined,
  ): string {
    const last = this.replacements.findLast(({ block }) => block <= height + 1);
    if (last === undefined) return "";
    const former = validatorsOf(last.block - 1) ?? [];
    const against = former.filter((key) => claims.get(key)?.validators.includes(digestOf(last)) === false);
    if (against.length === 0 || 3 * against.length < former.length) return "";
    return (
      `this node has replaced the validators at block ${last.block}, but ${against.join(", ")} lack that transition, so the chain may have split: ` +
      "compare the genesis files, or remove those nodes from --peers if they are meant to be left behind"
    );
  }
}

/** Whether a peer's claim is no larger than an honest one can be. */
export function isBoundedClaim({ all, validators }: ScheduleClaim): boolean {
  return all.length === DIGEST_LENGTH && validators.length < CLAIMED_MAX * (DIGEST_LENGTH + 1);
}

function replacementsIn(transitions: readonly ChainTransition[]): readonly ChainTransition[] {
  return transitions.flatMap(({ block, validators }) => (validators === undefined ? [] : [{ block, validators }]));
}

function digestOf(value: object): string {
  return crypto.hash(utf8(JSON.stringify(value))).slice(-DIGEST_LENGTH);
}
