/** `quorate members`, as an operator runs it. */

import { quorate } from "@quorate/testkit/node-process";
import { type Ran } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

/** Runs `quorate members …` with the address of a node's HTTP port. */
export function members(http: string, ...args: readonly string[]): Promise<Ran> {
  return quorate("members", ...args, "--endpoints", http);
}

/** Retries a membership change until it succeeds. It can fail during an election, or while a learner lags behind. */
export async function change(http: string, ...args: readonly string[]): Promise<string> {
  return until(`members ${args.join(" ")}`, async () => {
    const { status, stdout, stderr } = await members(http, ...args);
    // "Already has that role" counts as success, because an earlier attempt may have succeeded although its response
    // was lost.
    if (status !== 0 && !stderr.includes("already has that role")) throw new Error(stderr);
    return stdout;
  });
}
