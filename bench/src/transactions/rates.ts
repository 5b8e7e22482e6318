/** Measures rates of transactions. */

const ROUNDS = 3;
const ROUND_MS = Number(process.env["QUORATE_BENCH_MS"] ?? 5000);
const WARM_UP_MS = 1500;

/** Runs the loads in turns and returns the best rate of each. */
export async function compare(
  loads: Readonly<Record<string, (ms: number) => Promise<number>>>,
): Promise<ReadonlyMap<string, number>> {
  const best = new Map<string, number>();
  for (const load of Object.values(loads)) await load(WARM_UP_MS);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [name, load] of Object.entries(loads)) {
      best.set(name, Math.max(best.get(name) ?? 0, await load(ROUND_MS)));
    }
  }
  return best;
}

/** Runs `work` in `clients` concurrent loops for `ms`, and resolves to the completed calls per second. */
export async function repeat(clients: number, ms: number, work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  let done = 0;
  const client = async (): Promise<void> => {
    while (performance.now() - startedAt < ms) {
      await work();
      done++;
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return (done / (performance.now() - startedAt)) * 1000;
}
