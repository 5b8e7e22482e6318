/**
 * Shrinks a group's value file by copying the live values to a new one. It writes a checkpoint first, because deleted
 * values must stay on disk until the next checkpoint is complete.
 */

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
  // Stop waiting if a snapshot has replaced the state, because the new state has a new file anyway.
  while (values.checkpointed <= generation && machine.values === values) {
    if (performance.now() > deadlineMs) {
      throw new HostError({ code: "timeout", afterMs: timeoutMs });
    }
    await new Promise((resolve) => unref(setTimeout(resolve, POLL_MS)));
  }
  if (machine.values === values) await values.file.defragment();
}
