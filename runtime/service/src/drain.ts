/** Lets running calls finish during a graceful shutdown. */

const POLL_MS = 5;

/** Resolves when `isBusy` returns false, or after `graceMs`. */
export async function drain(isBusy: () => boolean, graceMs: number): Promise<void> {
  const deadline = performance.now() + graceMs;
  while (isBusy() && performance.now() < deadline) {
    // oxlint-disable-next-line no-await-in-loop -- the checks follow each other
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}
