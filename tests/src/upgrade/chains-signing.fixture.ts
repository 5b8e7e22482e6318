/** Checks that an upgrade keeps a validator's record of what it has signed, without which it would sign twice. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { recordCodec } from "@quorate/blockchain";
import { ethereum } from "@quorate/ethereum/service";
import { decode } from "@quorate/kernel";
import { Wal } from "@quorate/storage";
import type { Cluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { nodeIn, rpc, sendPayment } from "./chains-content.ts";

interface Signed {
  readonly height: number;
  /** The step, height and round, for which a key may sign only once. */
  readonly slot: string;
  readonly signature: string;
}

/** Reads the votes and proposals in a node's log. It reads a copy, so that the node may be running. */
async function signedIn(dataDir: string): Promise<readonly Signed[]> {
  const directory = fs.mkdtempSync(`${dataDir}-log-`);
  const all: Signed[] = [];
  try {
    fs.cpSync(path.join(dataDir, "wal"), directory, { recursive: true });
    const log = await Wal.open({ directory, onDurable: () => {}, onFailure: assert.ifError }, (group, bytes) => {
      const record = group === ethereum.groupId ? decode(recordCodec, bytes) : undefined;
      if (record?.type !== "vote" && record?.type !== "proposal") return;
      const { kind, height, round, signature } =
        record.type === "vote" ? record.vote : { ...record.proposal, kind: "proposal" };
      all.push({ height, slot: `${kind} ${height} ${round}`, signature });
    });
    await log.close();
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
  return all;
}

/**
 * Kills both validators of a chain, `n1` after it has signed for a block that it cannot decide alone. Its pool is lost,
 * so it would sign for another block if it forgot that. Returns all that `n1` has signed.
 */
export async function killWhileSigning(cluster: Cluster): Promise<readonly Signed[]> {
  const node = nodeIn(cluster, "n1");
  await cluster.kill("n2");
  await sendPayment(node);
  await until("n1 has signed for the next block", async () => {
    const signed = await signedIn(cluster.dataDir("n1"));
    const head = Number(await rpc(node, "eth_blockNumber"));
    return signed.some(({ height }) => height > head);
  });
  await cluster.kill("n1");
  return signedIn(cluster.dataDir("n1"));
}

/** Asserts that a stopped validator still knows its earlier signatures, has signed more, and never twice. */
export async function assertSignedOnce(dataDir: string, earlier: readonly Signed[]): Promise<void> {
  const all = await signedIn(dataDir);
  assert.deepEqual(all.slice(0, earlier.length), earlier);
  assert.ok(all.length > earlier.length);
  const first = new Map<string, string>();
  for (const { slot, signature } of all) assert.equal(first.getOrInsert(slot, signature), signature, slot);
}
