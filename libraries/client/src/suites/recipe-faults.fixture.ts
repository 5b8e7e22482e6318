/** Tests of the client's higher-level calls (the recipes) while servers fail. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { hasCode } from "@quorate/calls";
import { until } from "@quorate/testkit/wait";

import type { Lock, Run } from "../index.ts";
import { begin } from "./faults.fixture.ts";
import type { FaultyCluster } from "./servers.fixture.ts";

const TTL_SECONDS = 2;

/** @param server - The server's name, used in the test titles. */
export function testRecipeFaults(server: string, start: () => Promise<FaultyCluster>): void {
  test(`${server}: recipes while servers fail`, async (t) => {
    const { cluster, client } = await begin(t, start);

    await t.test("no period runs twice and no permit is held twice while leaders crash", async () => {
      const copies = [client(), client(), client()];
      const stop = new AbortController();
      const { signal } = stop;
      const dues: number[] = [];
      const holders = new Set<Lock>();
      let permits = 0;
      const use = async (permit: Lock): Promise<void> => {
        holders.add(permit);
        permits++;
        assert.ok([...holders].filter((each) => !each.signal.aborted).length <= 2);
        await pause(30);
        holders.delete(permit);
      };
      const calls = copies.flatMap((q) => [
        q.every("tick", 50, ({ due }: Run) => dues.push(due), { signal }),
        (async () => {
          while (!signal.aborted) {
            await q.semaphore("pool", 2, use).catch((error: unknown) => {
              assert.ok(hasCode(error, "lost", "unavailable"), String(error));
            });
          }
        })(),
      ]);
      const progress = async (): Promise<void> => {
        const [runs, uses] = [dues.length, permits];
        await until(() => dues.length > runs + 2 && permits > uses + 5);
      };
      const faults = async (): Promise<void> => {
        for (let crashes = 0; crashes < 2; crashes++) {
          await progress();
          await cluster.restart(await cluster.leader());
        }
        await progress();
      };
      await Promise.all([...calls, faults().finally(() => stop.abort())]);
      assert.deepEqual(
        dues,
        [...new Set(dues)].toSorted((a, b) => a - b),
      );
      await until("no permit stays held", async () => (await copies[0]!.locks("pool")).length === 0);
    });

    await t.test("a client reports the loss of the quorum, and its registration returns", async () => {
      const [q, reader] = [client(), client()];
      const states: string[] = [];
      q.onState(({ type }) => states.push(type));
      await q.register("web", "a:80", { ttlMs: 1000 * TTL_SECONDS });
      const web = await reader.discover("web");
      const instances = async () => (await reader.list({ prefix: "web.instances/" })).map(({ key }) => key);
      await until(() => states.at(-1) === "connected");
      const before = await instances();
      const majority = cluster.nodes.slice(1);
      await Promise.all(majority.map((name) => cluster.crash(name)));
      await Promise.all([pause(1000 * TTL_SECONDS), until(() => states.at(-1) === "disconnected")]);
      await Promise.all(majority.map((name) => cluster.restart(name)));
      await until(() => states.at(-1) === "connected");
      const isRenewed = async (): Promise<boolean> => {
        const now = await instances();
        return now.length === 1 && !before.includes(now[0]!) && web.addresses.join() === "a:80";
      };
      await until("only a new registration is left", isRenewed);
      await reader.delete({ prefix: "web.instances/" });
      await until("a deleted registration returns", isRenewed);
    });

    await t.test("discovery keeps its addresses while all servers are frozen for longer than their TTL", async () => {
      for (const address of ["a:80", "b:80"]) await client().register("api", address, { ttlMs: 4000 });
      const reader = client();
      const lists: (readonly string[])[] = [];
      await reader.discover("api", (addresses) => lists.push(addresses));
      const instances = async () => (await reader.list({ prefix: "api.instances/" })).map(({ key }) => key);
      const before = await instances();
      await cluster.freeze(10_000);
      await until("only new registrations are left", async () => {
        const now = await instances();
        return now.length === 2 && !now.some((key) => before.includes(key));
      });
      assert.deepEqual(lists, []);
    });
  });
}
