import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { type Cluster, NAMES, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { Bank } from "./bank.ts";

/** Duration of the transfers, during which processes are killed. */
const SECONDS = Number(process.env["QUORATE_BANK_SECONDS"] ?? 60);

async function leaderOf(cluster: Cluster, group: string): Promise<(typeof NAMES)[number]> {
  // Retry, because a node may answer late on a busy machine.
  const { groups } = (await until("n1 answers", () => cluster.ask(cluster.http("n1")))) as {
    readonly groups: readonly { readonly name: string; readonly leader: (typeof NAMES)[number] }[];
  };
  return groups.find(({ name }) => name === group)?.leader ?? NAMES[randomInt(NAMES.length)]!;
}

test("the sum of all balances is constant while nodes, databases and clients are killed", async () => {
  const options = { flags: ["--services", "etcd,transactions"] };
  await withCluster(options, async (cluster) => {
    const bank = new Bank(cluster);
    try {
      await bank.open();
      const clients = [bank.startClient(), bank.startClient()];
      const restart = async (name: (typeof NAMES)[number]): Promise<void> => {
        await cluster.process(name).killed();
        await pause(randomInt(500));
        await cluster.start(name);
      };
      const faults: readonly (() => Promise<void>)[] = [
        async () => restart(await leaderOf(cluster, "transactions")),
        async () => restart(NAMES[randomInt(NAMES.length)]!),
        async () => {
          await bank.postgres.kill();
          await bank.postgres.start();
        },
        async () => {
          await bank.mariadb.kill();
          await bank.mariadb.start();
        },
        async () => {
          clients.shift()!.kill();
          clients.push(bank.startClient());
        },
      ];
      const endMs = performance.now() + SECONDS * 1000;
      for (let at = 0; performance.now() < endMs; at++) {
        await pause(randomInt(1500));
        await faults[at % faults.length]!();
      }
      for (const client of clients) client.closeInput();
      await Promise.all(clients.map((client) => client.ended()));
      const committed = bank.reported.filter(({ outcome }) => outcome === "committed").length;
      console.log(`${committed} transfers committed in ${SECONDS} s`);
      await bank.audit();
      assert.ok(committed > SECONDS, `${committed} transfers committed`);
    } finally {
      await bank.close();
    }
  });
});
