/**
 * The double-spend attack on a chain in which the heaviest branch wins (Nakamoto 2008, section 11). A coin is paid to a
 * shop, while a partitioned majority extends a secret branch in which the attacker keeps the coin. All nodes run the
 * correct protocol.
 */

import type { NodeId } from "@quorate/kernel";
import { paymentOf } from "@quorate/subjects/blockchain";

import type { Frame, FrameNode } from "../../play/frame.ts";
import type { ActionButton, Goal, Headline } from "../display.ts";
import { heightOf, plainTag } from "./display.ts";
import { blocksOf, chainOf, historyOf, type KnownBlock } from "./history.ts";
import type { ChainView } from "./view.ts";
import type { Tag } from "./words.ts";

const SHOP = "shop";
const ATTACKER = "attacker";
/** The page's headline keeps showing the attack's outcome until this many blocks have followed the payment. */
const HEADLINE_BLOCKS = 12;

/** The latest attack, as the shop's node sees it. */
interface Attack {
  readonly shop: NodeId;
  readonly attacker: NodeId;
  /** Whether the attacker's branch is still secret, because its messages do not reach the shop. */
  readonly isSecret: boolean;
  /** Whether the attacker's chain has spent the coin, and is heavier than the shop's. */
  readonly isAhead: boolean;
  /** How many confirmations the payment has: its own block plus all later blocks in the shop's chain. */
  readonly confirmations: number;
  /** Whether the attack has failed, because the attacker's chain now also contains the payment to the shop. */
  readonly isGivenUp: boolean;
  /** Whether the payment to the shop was ever included in a block. */
  readonly wasPaid: boolean;
  /** Whether the shop's chain gives the coin to the attacker. */
  readonly isLost: boolean;
}

function attackOf(frame: Frame<ChainView>): Attack | undefined {
  const sent = historyOf(frame).payments.filter(({ atMs }) => atMs <= frame.atMs);
  const toShop = sent.findLast(({ payee }) => payee === SHOP);
  const back = sent.findLast(({ coin, payee }) => coin === toShop?.coin && payee === ATTACKER);
  if (toShop === undefined || back === undefined) return undefined;
  const [shop, attacker] = [toShop.node, back.node];
  const [seen, secret] = [frame.node(shop).view, frame.node(attacker).view];
  if (seen === undefined || secret === undefined) return undefined;
  const pays = (payee: string) => (known: KnownBlock) => {
    return known.transactions.map(paymentOf).some((each) => each?.coin === back.coin && each.payee === payee);
  };
  const [chain, branch] = [chainOf(frame, seen.head), chainOf(frame, secret.head)];
  const isSecret = frame.isCut(attacker, shop);
  const depth = chain.findIndex((known) => pays(SHOP)(known) || pays(ATTACKER)(known));
  if (!isSecret && depth > HEADLINE_BLOCKS) return undefined;
  return {
    shop,
    attacker,
    isSecret,
    isAhead: branch.some(pays(ATTACKER)) && weightOf(secret) > weightOf(seen),
    confirmations: chain.findIndex(pays(SHOP)) + 1,
    isGivenUp: branch.some(pays(SHOP)),
    wasPaid: blocksOf(frame).some(pays(SHOP)),
    isLost: chain.some(pays(ATTACKER)),
  };
}

function weightOf({ state }: ChainView): bigint | number {
  if (state.type === "work") return state.work;
  return state.type === "authority" ? state.weight : state.height;
}

/** Returns the attack button. It starts the attack, or publishes the secret branch if an attack is under way. */
export function attackButtons(frame: Frame<ChainView>): readonly ActionButton[] {
  if (attackOf(frame)?.isSecret === true) {
    const hint = "The attackers send their branch to the other nodes";
    return [{ label: "Publish branch", key: "s", hint, actions: [{ type: "heal" }] }];
  }
  const hint = "A coin is paid to a shop, and a majority spends it again on a secret branch";
  const button = { label: "Double spend", key: "s", hint };
  const { nodes, running, hasCuts, operations } = frame;
  if (hasCuts || running.length < Math.max(3, nodes.length)) return [{ ...button, actions: [] }];
  // Put the nodes that signed the latest blocks on the attacker's side of the partition. The shop's side must sign new
  // blocks to confirm the payment, and proof of authority forbids recent signers to sign again so soon.
  const { state } = running[0]!.view!;
  const recent = state.type === "authority" ? state.recent : [];
  const order = [...new Set([...recent, ...nodes.map(({ id }) => id)])];
  const side = order.slice(0, (nodes.length >> 1) + 1).toSorted();
  const op = operations.length + 1;
  const coin = String(operations.filter(({ text }) => paymentOf(text)?.payee === SHOP).length + 1);
  const actions: ActionButton["actions"] = [
    { type: "partition", way: "both", side },
    { type: "ask", node: order.at(-1)!, op, words: [coin, SHOP] },
    { type: "ask", node: side[0]!, op: op + 1, words: [coin, ATTACKER] },
  ];
  return [{ ...button, actions }];
}

export function paymentTag(known: KnownBlock): Tag | undefined {
  const payee = known.transactions.map(paymentOf).findLast(Boolean)?.payee;
  if (payee === undefined) return plainTag(known);
  return { text: `to ${payee}`, tone: payee === ATTACKER ? "bad" : "good" };
}

/** Returns "shop" or "attacker" for a node that takes part in the attack, and `undefined` for any other node. */
export function attackRole({ id }: FrameNode<ChainView>, frame: Frame<ChainView>): string | undefined {
  const attack = attackOf(frame);
  if (id === attack?.shop) return SHOP;
  return attack?.isSecret === true && !frame.isCut(attack.attacker, id) ? ATTACKER : undefined;
}

/**
 * Returns the headline about the current attack, or `undefined` if there is none.
 * @param weight - This engine's word for what makes a branch heavier, such as "work".
 */
export function attackHeadline(frame: Frame<ChainView>, weight: string): Headline | undefined {
  const attack = attackOf(frame);
  if (attack === undefined) return undefined;
  const { isGivenUp, isAhead, confirmations, wasPaid, isLost } = attack;
  if (isLost) {
    return {
      text: wasPaid ? "Double spend: the payment to the shop is gone" : "The shop was never paid",
      explanation: "The shop's node has chosen the attackers' branch, on which the coin goes to the attacker.",
      tone: wasPaid ? "bad" : "waiting",
    };
  }
  const count = confirmations === 1 ? "1 confirmation" : `${confirmations || "no"} confirmations`;
  const text = `The payment to the shop has ${count}`;
  if (!isGivenUp) {
    const explanation = isAhead
      ? `The attackers' branch has more ${weight}: it wins once the other nodes receive it.`
      : `The attackers need a branch that spends the coin, and has more ${weight} than the shop's.`;
    return { text, explanation, tone: "waiting" };
  }
  const explanation = "The attack has failed: all nodes have chosen the shop's branch.";
  return { text, explanation, tone: "good" };
}

/**
 * Returns the tasks that lead the reader through a double spend.
 * @param first - The explanation of how this engine made the first blocks.
 */
export function attackGoals(weight: string, first: string): readonly Goal<ChainView>[] {
  return [
    {
      title: "Blocks",
      task: "Watch the chain grow to two blocks. Each refers to its parent by its hash.",
      lesson: first,
      isReached: (frame) => heightOf(frame) >= 2,
    },
    {
      title: "Secret branch",
      task: `Press Double spend. Wait until the shop has a confirmation, and the attackers' branch has more ${weight}. If it falls far behind, publish it and try again.`,
      lesson: "The shop sees its payment in a block, and delivers. Meanwhile a majority extends another branch.",
      isReached: (frame) => {
        const attack = attackOf(frame);
        return attack !== undefined && attack.isSecret && attack.isAhead && attack.confirmations > 0;
      },
    },
    {
      title: "Double spend",
      task: `Press Publish branch while it has more ${weight}.`,
      lesson: `All nodes chose the branch with more ${weight}. The coin is spent on it, so the payment to the shop cannot enter the chain again.`,
      isReached: (frame) => {
        const attack = attackOf(frame);
        return attack !== undefined && attack.isLost && attack.wasPaid;
      },
    },
  ];
}
