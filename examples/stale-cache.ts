// The simulator finds the moment at which a cache misses an invalidation, and then serves an old price for ever.
//
//     npm install quorate
//     node stale-cache.ts
//
// The report of the failure goes to standard error. To try more seeds on the corrected version, pass their
// number: 2000.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import { type Quorate, QuorateError } from "quorate";
import { type Self, simulate, SimulationFailure, type TestContext } from "quorate/testing";

type Load = (key: string) => Promise<string>;

interface Cache {
  get(key: string): Promise<string>;
  invalidate(key: string): void;
}

/** The bug: an invalidation that arrives during `load` finds nothing to delete, and the old page is stored after it. */
function cacheResults(load: Load): Cache {
  const pages = new Map<string, string>();
  return {
    async get(key) {
      const page = pages.get(key) ?? (await load(key));
      pages.set(key, page);
      return page;
    },
    invalidate: (key) => pages.delete(key),
  };
}

/** The fix: the promise is stored before loading begins, so an invalidation also removes a load that is in progress. */
function cachePromises(load: Load): Cache {
  const pages = new Map<string, Promise<string>>();
  return {
    get(key) {
      const cached = pages.get(key);
      if (cached !== undefined) return cached;
      const loading = load(key);
      pages.set(key, loading);
      // A failed load is forgotten, so that the next visitor tries again.
      loading.catch(() => pages.get(key) === loading && pages.delete(key));
      return loading;
    },
    invalidate: (key) => pages.delete(key),
  };
}

/** A web server that caches rendered pages, and watches the prices in the cluster to invalidate them. */
async function servePages(self: Self, q: Quorate, createCache: (load: Load) => Cache) {
  const cache = createCache(async (key) => {
    const price = await q.get(key);
    await sleep(20); // fills in the template
    return `The lamp costs ${price}`;
  });
  // The watch must have begun before anything is cached.
  const changes = await retry(() => q.watch({ prefix: "prices/" }));
  self.onMessage((key: string) => cache.get(key).catch(() => "Please try again"));
  for await (const { key } of changes) cache.invalidate(key);
}

/** Repeats a call while the cluster is unavailable. */
async function retry<T>(attempt: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof QuorateError && error.code === "unavailable")) throw error;
    }
  }
}

function testOf(createCache: (load: Load) => Cache) {
  return async ({ cluster, host, call, send, calm }: TestContext) => {
    const q = cluster.connect();
    host("web", (self) => servePages(self, cluster.connect(), createCache));
    for (const price of ["10", "12", "15"]) {
      send("web", "prices/lamp"); // a visitor
      await sleep(100 * Math.random());
      await retry(() => q.put("prices/lamp", price));
    }
    calm();
    await sleep(30_000); // lets the web server reconnect and receive all invalidations
    const page = await call("web", "prices/lamp");
    assert.ok(page === `The lamp costs ${await q.get("prices/lamp")}`, "the cache serves an old price");
  };
}

const failure = await simulate({ seeds: 200 }, testOf(cacheResults)).catch((error: unknown) => error);
assert.ok(failure instanceof SimulationFailure && failure.cause instanceof Error, "the simulator finds the bug");
console.error(failure.message);
console.log(`caching results: ${failure.cause.message}`);

const seeds = Number(process.argv[2] ?? 50);
await simulate({ seeds }, testOf(cachePromises));
console.log(`caching promises: ${seeds} seeds pass`);

// Prints:
// caching results: the cache serves an old price
// caching promises: 50 seeds pass
