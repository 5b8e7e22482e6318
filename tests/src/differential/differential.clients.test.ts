/**
 * Sends the same random requests to Quorate and to the original servers. A mismatch is either a bug or needs a new
 * entry in `tests/differences.yaml`. `QUORATE_SEEDS=1000` runs more seeds.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { withCluster } from "@quorate/testkit/cluster";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import { EthereumPeer } from "@quorate/testkit/peers/ethereum";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { knownMismatches } from "./differences.ts";
import { compareSeed, type Protocol } from "./driver.ts";
import { etcd } from "./etcd.ts";
import { ethereum } from "./ethereum.ts";
import { zookeeper } from "./zookeeper.ts";

const SEEDS = Math.max(30, Number(process.env["QUORATE_SEEDS"] ?? 0));
/** A test stops after this many seeds have failed. */
const REPORTS = 8;

async function compare<Request>(
  service: string,
  protocol: Protocol<Request>,
  ours: string,
  ...originals: readonly string[]
): Promise<void> {
  const known = knownMismatches(service);
  const reports: string[] = [];
  for (let seed = 1; seed <= SEEDS && reports.length < REPORTS; seed++) {
    const report = await compareSeed({ protocol, ours, originals, known }, seed);
    if (report !== undefined) reports.push(report);
  }
  assert.ok(reports.length === 0, reports.join("\n"));
}

test(`${SEEDS} random cases have the answers of etcd 3.5`, async (t) => {
  const original = await EtcdCluster.start();
  atEnd(t, () => original.stop());
  await withCluster({ names: ["n1"] }, (ours) => compare("etcd", etcd, ours.etcd("n1"), original.endpoint()));
});

test(`${SEEDS} random cases have the answers of ZooKeeper 3.9`, async (t) => {
  const [ours, original] = [new Ensemble({ size: 1 }), new Ensemble({ size: 1, apache: "3.9" })];
  for (const server of [ours, original]) {
    atEnd(t, () => server.stop());
    await server.start("extendedTypesEnabled=true", "enforceQuota=true");
  }
  await compare("zookeeper", zookeeper, ours.servers, original.servers);
});

test(`${SEEDS} random cases have the answers on which anvil and Hardhat agree`, async (t) => {
  const anvil = await EthereumPeer.anvil(["--silent"]);
  atEnd(t, () => anvil.stop());
  const hardhat = await EthereumPeer.hardhat({ throwOnTransactionFailures: false });
  atEnd(t, () => hardhat.stop());
  await withCluster({ names: ["n1"], services: "ethereum", flags: ["--chain", "dev"] }, (ours) =>
    compare("ethereum", ethereum, `http://${ours.host}:${ours.base("n1") + 7}`, anvil.url, hardhat.url),
  );
});
