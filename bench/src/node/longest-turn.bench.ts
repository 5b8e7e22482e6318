/**
 * Measures how long the event loop that runs consensus is blocked, and how many elections occur, while other services
 * on three nodes do work that cannot be split into steps. A client polls each node's `/health` continuously. A "turn"
 * is the CPU time that the node's main thread uses between two responses. Needs Linux.
 *
 *     npm run bench -w bench -- longest-turn [--beside CHECKOUT]
 */

import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

import { Cluster, NAMES, type NodeName } from "@quorate/testkit/cluster";
import { manyMaps, storeUpdate } from "@quorate/testkit/large-document";
import { COMMAND, commandIn } from "@quorate/testkit/node-process";
import { callPairings, PAIRING_CONTRACT, pairingInput } from "@quorate/testkit/pairings";
import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";
import { HDNodeWallet, JsonRpcProvider } from "ethers";

import { OTHER_CHECKOUT } from "../beside.ts";
import { report, type Row } from "../report.ts";

const PHRASE = `${"test ".repeat(11)}junk`;
/** How long to keep measuring after the work has returned, because the other members still have to do the same work. */
const SETTLE_MS = 6000;
const ASK_MS = 20;
const DEADLINE_MS = 300_000;

const document = manyMaps(45_000);
const chainUrl = (cluster: Cluster): string => `http://${cluster.host}:${cluster.base("n1") + 7}`;

const WORK: Readonly<Record<string, (cluster: Cluster) => Promise<unknown>>> = {
  none: () => Promise.resolve(),
  "transaction with 400 pairings": async (cluster) => {
    const provider = new JsonRpcProvider(chainUrl(cluster));
    const wallet = HDNodeWallet.fromPhrase(PHRASE).connect(provider);
    const tx = { to: PAIRING_CONTRACT, data: pairingInput(400), gasLimit: 16_000_000 };
    await (await wallet.sendTransaction(tx)).wait(1, DEADLINE_MS);
    provider.destroy();
  },
  "call with 1,200 pairings": (cluster) => callPairings(chainUrl(cluster), 1200),
  "document with 45,000 maps": (cluster) => storeUpdate(cluster.http("n1"), "large", document),
};

/**
 * Polls a node's `/health` until `end` aborts. Returns the most CPU time, in ms, that its main thread used between two
 * responses.
 */
async function longestTurnMs(cluster: Cluster, name: NodeName, end: AbortSignal): Promise<number> {
  const { pid } = cluster.process(name).child;
  const usedMs = (): number => parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8")) / 1e6;
  let longestMs = 0;
  for (let lastMs = usedMs(); !end.aborted; await pause(ASK_MS)) {
    // Ignore errors: a node that was blocked for a long time closes connections that it mistakes for idle ones.
    await fetch(`http://${cluster.http(name)}/health?serializable=true`).then(
      (response) => response.text(),
      () => {},
    );
    longestMs = Math.max(longestMs, usedMs() - lastMs);
    lastMs = usedMs();
  }
  return longestMs;
}

async function measure(checkout: string, cluster: Cluster): Promise<Row[]> {
  /** Waits until all nodes serve, then sums the terms of all groups. A higher sum means that there were elections. */
  const terms = async (): Promise<number> => {
    const all = async () => {
      const statuses = await Promise.all(NAMES.map((name) => cluster.status(name)));
      return statuses.every(({ healthy }) => healthy) ? statuses : undefined;
    };
    const [first] = await until("all nodes serve", all, DEADLINE_MS);
    return first!.groups.reduce((sum, { term }) => sum + term, 0);
  };
  for (const name of NAMES) cluster.launch(name);
  const rows: Row[] = [];
  for (const [work, run] of Object.entries(WORK)) {
    const before = await terms();
    const end = new AbortController();
    const turns = Promise.all(NAMES.map((name) => longestTurnMs(cluster, name, end.signal)));
    // The work may fail on a busy machine, but the time for which it blocked the event loop still counts.
    const outcome = await run(cluster).then(
      () => "done",
      () => "failed",
    );
    await pause(SETTLE_MS);
    end.abort();
    const longestMs = Math.round(Math.max(...(await turns)));
    const elections = (await terms()) - before;
    rows.push({ checkout, work, outcome, "longest turn, ms": longestMs, elections });
  }
  return rows;
}

const programs = { this: COMMAND, ...(OTHER_CHECKOUT && { other: commandIn(OTHER_CHECKOUT) }) };
const rows: Row[] = [];
for (const [checkout, program] of Object.entries(programs)) {
  const cluster = new Cluster({ services: "etcd,zookeeper,ethereum,documents", program });
  rows.push(...(await withServers(cluster, () => measure(checkout, cluster))));
}
report("The longest turn of the main thread", rows);
