/**
 * Runs a `bft` consortium of four validators, of which one attacks the others, while a client keeps 500 transfers
 * pending. For each attack we measure the rate of final transfers and the peak memory of the largest honest validator.
 * The baseline is a run in which the fourth validator is merely stopped. The first validator has a follower, which is
 * the only node that accepts the attacker's unknown nodes.
 *
 *     npm run bench -w bench -- ethereum-attack [--quick] [--blocks N] [--only ATTACK,…]
 *
 * Each of three rounds starts a new chain and measures 12 blocks by default. `--quick` has one round of 4.
 * The attacker runs on the same machine, so on
 * few cores its own work slows the honest nodes too. `services/ethereum/src/peers/attacks.fixture.ts` has the attacks.
 * `slow-blocks` gets five times as many blocks, because the attacker's first block alone can take longer than a default
 * run.
 */

import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { MemoryPeak } from "@quorate/testkit/anonymous-memory";
import { Program } from "@quorate/testkit/programs";

import { BASELINE, OURS, Samples, setting } from "../samples.ts";
import { Consortium } from "./ethereum-consortium.ts";
import type { EthereumNode } from "./ethereum-nodes.ts";
import { signTransfers } from "./ethereum-transactions.ts";

const { values } = parseArgs({
  options: { quick: { type: "boolean" }, blocks: { type: "string" }, only: { type: "string" } },
  strict: false,
});
const ROOT = new URL("../../../", import.meta.url);
const FIXTURES = new URL("services/ethereum/dist/peers/", ROOT);
const ATTACKER = fileURLToPath(new URL("hostile-validator.fixture.js", FIXTURES));
// The cast is safe because that module exports the attacks by their names.
const { ATTACKS } = (await import(new URL("attacks.fixture.js", FIXTURES).href)) as { ATTACKS: object };

/**
 * The validators take turns, so only a multiple of four blocks has the same share of the attacker's turns in each run.
 */
const BLOCKS = Number(values["blocks"] ?? (values["quick"] === true ? 4 : 12));
const ROUNDS = setting("ROUNDS", values["quick"] === true ? 1 : 3);
/** The blocks before the measurement, in which the attack takes effect. */
const WARM_BLOCKS = 2;
const PENDING = 500;
const POLL_MS = 50;

const blocksFor = (attack: string): number => (attack === "slow-blocks" ? 5 * BLOCKS : BLOCKS);

/** Keeps transfers pending at one node until the chain has made the blocks, or the time is up. */
async function load(node: EthereumNode, pids: readonly number[], blocks: number) {
  const limitMs = 15_000 + blocks * 1750;
  const look = async () => {
    const height = Number(await node.call("eth_blockNumber"));
    const final = Number(await node.call("eth_getTransactionCount", transfers[0]!.from, `0x${height.toString(16)}`));
    return { height, final, atMs: performance.now() };
  };
  const began = await look();
  const memory = new MemoryPeak(() => pids);
  let [first, last, sent] = [began, began, 0];
  while (last.height < began.height + WARM_BLOCKS + blocks && last.atMs < began.atMs + limitMs) {
    const batch = transfers.slice(sent, last.final + PENDING).map(({ raw }) => [raw]);
    sent += batch.length;
    if (batch.length > 0) await node.callAll("eth_sendRawTransaction", batch);
    await pause(POLL_MS);
    last = await look();
    if (first === began && last.height >= began.height + WARM_BLOCKS) first = last;
  }
  memory.stop();
  // If the warm-up has taken all the time, it is all that there is to measure.
  if (first === last) first = began;
  const rate = (1000 * (last.final - first.final)) / (last.atMs - first.atMs);
  return { rate, megabytes: memory.megabytes, blocks: last.height - first.height };
}

async function measure(attack: string) {
  const chain = new Consortium();
  const { programs, validators, peers, follower } = chain;
  try {
    await chain.start(3, true);
    const pids = programs.slice(0, 3).map(({ pid }) => pid);
    if (attack !== "stopped") {
      const { dataDir, keyFile: validatorKeyFile } = chain.members[3]!;
      const hostility = { attack, dataDir, validatorKeyFile, validators, peers, follower: follower.peer };
      programs.push(new Program(process.execPath, [ATTACKER, JSON.stringify(hostility)]));
      await programs.at(-1)!.prints(/attacking/, 60_000);
    }
    const measured = await load(chain.node(0), pids, blocksFor(attack));
    const ended = programs.find(({ isEnded }) => isEnded);
    if (ended !== undefined) throw new Error(`a process has ended under ${attack}: ${ended.stderr}`);
    console.error(`${attack}: ${measured.blocks} blocks, ${Math.round(measured.rate)} transfers per second`);
    return measured;
  } finally {
    await chain.stop();
  }
}

const attacks = typeof values["only"] === "string" ? values["only"].split(",") : Object.keys(ATTACKS);
const unknown = attacks.find((attack) => !(attack in ATTACKS));
if (unknown !== undefined) throw new Error(`there is no attack ${unknown}, only ${Object.keys(ATTACKS).join(", ")}`);
const transfers = await signTransfers(PENDING * (WARM_BLOCKS + Math.max(...attacks.map(blocksFor)) + 1), 0);
const samples = new Samples();
for (let round = 0; round < ROUNDS; round++) {
  const stopped = await measure("stopped");
  for (const attack of attacks) {
    const name = attack.replace("-", " ");
    for (const [system, { rate, megabytes }] of Object.entries({
      [OURS]: await measure(attack),
      [BASELINE]: stopped,
    })) {
      samples.add(system, `${name}: transfers`, rate, "/s");
      samples.add(system, `${name}: peak memory`, megabytes, "MB");
    }
  }
}
samples.print("4 validators, bft, of which one attacks");
