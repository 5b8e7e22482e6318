/** Released values are needed until the next checkpoint is complete, so one precedes the copy that shrinks their file. */

import type { StateMachine } from "@quorate/consensus";
import { unref } from "@quorate/net/turn";

import { HostError } from "../errors.ts";

const POLL_MS = 10;

export async function defragment(
  machine: StateMachine<unknown>,
  checkpoint: (timeoutMs: number) => Promise<unknown>,
  timeoutMs: number,
): Promise<void> {
  const { values } = machine;
  if (values?.file === undefined) return;
  const { generation } = values;
  const deadlineMs = performance.now() + timeoutMs;
  await checkpoint(timeoutMs);
  // A state that replaces this one has a new file.
  while (values.checkpointed <= generation && machine.values === values) {
    if (performance.now() > deadlineMs) {
      throw new HostError({ code: "timeout", afterMs: timeoutMs });
    }
    await new Promise((resolve) => unref(setTimeout(resolve, POLL_MS)));
  }
  if (machine.values === values) await values.file.defragment();
}
