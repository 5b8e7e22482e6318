/**
 * Tests of live maps on backends that store no history. The maps get the latest values, but may skip intermediate ones.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { StartServer } from "./servers.fixture.ts";

/** @param server - The server's name, used in the test titles. */
export function testLiveMaps(server: string, start: StartServer): void {
  test(`${server}: a live map gets the latest values, and a watch is refused`, async (t) => {
    const { client } = await start(t);
    const [a, b] = [client(), client()];
    await a.put("limits/rate", "10");
    await a.put("other", "not in the map");
    const wanted = new Map([
      ["rate", "20"],
      ["deep/burst", "5"],
    ]);
    const { promise: ended, resolve: onEnd } = Promise.withResolvers<void>();
    const limits = await b.live("limits/", () => {
      const isSame = limits.size === 2 && [...wanted].every(([key, value]) => limits.get(key) === value);
      if (isSame) onEnd();
    });
    assert.deepEqual([...limits], [["rate", "10"]]);
    await a.put("limits/deep/burst", "5");
    await a.put("limits/old", "1");
    await a.put("limits/rate", "20");
    await a.delete("limits/old");
    await ended;
    await assert.rejects(b.watch("limits/rate"), { code: "refused", message: /use live\(\)/ });
  });
}
