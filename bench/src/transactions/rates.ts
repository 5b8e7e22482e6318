/** Measures rates of transactions. */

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
