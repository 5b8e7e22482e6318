// The simulator finds the moment at which a cache misses an invalidation, and then serves an old price for ever.
//
//     npm install quorate
//     node stale-cache.mjs
//
// The report of the failure goes to standard error. To try more seeds on the corrected version, pass their number: 2000.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import { simulate, SimulationFailure } from "quorate/testing";

/** The bug: an invalidation that arrives during `load` finds nothing to delete, and the old page is stored after it. */
async function cacheResults(cache, key, load) {
  if (cache.has(key)) return cache.get(key);
  const page = await load(key);
  cache.set(key, page);
  return page;
}

/** The fix: the promise is stored before loading begins, so an invalidation also removes a load that is in progress. */
function cachePromises(cache, key, load) {
  if (cache.has(key)) return cache.get(key);
  const loading = load(key);
  cache.set(key, loading);
  loading.catch(() => cache.get(key) === loading && cache.delete(key));
  return loading;
}

/** A web server that caches rendered pages, and watches the prices in the cluster to invalidate them. */
async function servePages(self, q, cached) {
  const cache = new Map();
  async function render(key) {
    const price = await q.get(key);
    await sleep(20); // fills in the template
    return `The lamp costs ${price}`;
  }
  // The watch must have begun before anything is cached.
  const changes = await retry(() => q.watch({ prefix: "prices/" }));
  self.onMessage((key) => cached(cache, key, render).catch(() => "Please try again"));
  for await (const { key } of changes) cache.delete(key);
}

/** Repeats a call while the cluster is unavailable. */
async function retry(attempt) {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (error.code !== "unavailable") throw error;
    }
  }
}

function testOf(cached) {
  return async ({ cluster, host, call, send, calm }) => {
    const q = cluster.connect();
    host("web", (self) => servePages(self, cluster.connect(), cached));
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

const failure = await simulate({ seeds: 200 }, testOf(cacheResults)).catch((error) => error);
assert.ok(failure instanceof SimulationFailure, "the simulator finds the bug");
console.error(failure.message);
console.log(`caching results: ${failure.cause.message}`);

const seeds = Number(process.argv[2] ?? 50);
await simulate({ seeds }, testOf(cachePromises));
console.log(`caching promises: ${seeds} seeds pass`);

// Prints:
// caching results: the cache serves an old price
// caching promises: 50 seeds pass
