/** A rolling update over real connections. `messaging.sim.test.ts` of the protocol adds crashes and messages. */

import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { until } from "@quorate/testkit/wait";

import { member, mockName } from "./mesh.fixture.ts";
import type { Mesh } from "./mesh.ts";

test("24 members behind one name stay one mesh while all of them are replaced", async (t) => {
  const running = new Map<string, Mesh | undefined>();
  mockName(t, "web.test", () => [...running.keys()]);
  const start = async (): Promise<void> => {
    const host = ownAddress();
    running.set(host, undefined);
    const options = { listen: host, secret: "a secret of the mesh", seeds: ["web.test"], pruneAfterMs: 600_000 };
    const mesh = await member(t, host, options);
    mesh.counter("starts").increment();
    running.set(host, mesh);
  };
  const startSix = () => Promise.all(Array.from({ length: 6 }, start));
  for (let i = 0; i < 4; i++) await startSix();
  for (let i = 0; i < 4; i++) {
    await startSix();
    const old = [...running].slice(0, 6);
    await Promise.all(old.map(([, mesh]) => mesh!.close()));
    for (const [host] of old) running.delete(host);
  }
  const isComplete = (mesh: Mesh | undefined): boolean =>
    mesh!.members.length === 24 && mesh!.counter("starts").value === 48;
  await until("there is one mesh", () => [...running.values()].every(isComplete), 90_000);
});
