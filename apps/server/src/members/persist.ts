/** The retry loop of a node that is joining a cluster: it repeats an attempt until it succeeds. */

import { pause } from "@quorate/calls";

export interface WaitOptions {
  /** Tells the user what the joining node is waiting for. Called whenever the description changes. */
  readonly onWait: (waitingFor: string) => void;
  readonly signal: AbortSignal;
}

export type Attempt<T> =
  | { readonly type: "done"; readonly value: T }
  | { readonly type: "waiting"; readonly waitingFor: string };

const RETRY_MS = 500;

/** Resolves to the value of the first attempt that succeeds, or to undefined if the signal aborts first. */
export async function persist<T>(
  attempt: () => Promise<Attempt<T>>,
  { onWait, signal }: WaitOptions,
): Promise<T | undefined> {
  let waitingFor = "";
  while (!signal.aborted) {
    const step = await attempt();
    if (step.type === "done") return step.value;
    if (step.waitingFor !== waitingFor) onWait(step.waitingFor);
    waitingFor = step.waitingFor;
    await pause(RETRY_MS, { signal });
  }
  return undefined;
}

export function waiting(waitingFor: string): Attempt<never> {
  return { type: "waiting", waitingFor };
}
