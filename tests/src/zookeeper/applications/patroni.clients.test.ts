import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { bothRun, members, primaryOf, PatroniServer } from "@quorate/testkit/peers/patroni";
import { until } from "@quorate/testkit/wait";

import { withApplication } from "./application.ts";

/**
 * Waits until the primary has logged twice more that it holds the lock. One log line is not enough, because it may come
 * from a check that began before this call.
 */
async function keepsLock(primary: PatroniServer): Promise<void> {
  const confirmations = (): number => primary.log.split("the leader with the lock").length;
  const before = confirmations();
  await until(`${primary.name} holds the lock`, () => confirmations() >= before + 2);
}

test("Patroni keeps its primary and timeline while the servers are killed in turn, and the replica replaces a killed primary", () =>
  withApplication(async (application) => {
    const { host, servers } = application.ensemble;
    const store = { zookeeper: { hosts: servers.split(",") } };
    const replicas = [1, 2].map((number) => new PatroniServer(host, number, store));
    try {
      const first = primaryOf(await members(replicas[0]!, "both servers run", bothRun));
      const primary = replicas.find(({ name }) => name === first)!;
      const other = replicas.find(({ name }) => name !== first)!;

      await application.killInTurn(() => keepsLock(primary));
      const after = await members(primary, "both still run", bothRun);
      assert.deepEqual([primaryOf(after), ...after.map(({ TL }) => TL)], [first, 1, 1]);

      await primary.remove();
      await members(other, `${other.name} is the primary`, (all) => primaryOf(all) === other.name);
    } finally {
      for (const { name, log } of replicas) fs.writeFileSync(`${application.dataDir(name)}.log`, log);
      await Promise.all(replicas.map((replica) => replica.remove()));
    }
  }));
