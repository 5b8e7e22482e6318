/** The timeout error, and a helper that puts a deadline on a promise. */

import { QuorateError } from "@quorate/calls";

export class TimeLimit extends QuorateError {
  override readonly name = "TimeLimit";

  constructor(reason: string) {
    super("unavailable", reason);
  }
}

/** @throws TimeLimit if the promise is not settled at `deadlineMs`, by `performance.now` */
export async function within<T>(deadlineMs: number, promise: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const reason = "the transaction has reached its time limit";
    timer = setTimeout(() => reject(new TimeLimit(reason)), deadlineMs - performance.now());
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}
