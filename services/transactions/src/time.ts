/** The timeout error, and a helper that puts a deadline on a promise. */

import { QuorateError } from "@quorate/calls";

export class TimeLimit extends QuorateError {
  override readonly name = "TimeLimit";

  constructor(reason: string) {
    super("unavailable", reason);
  }
}

/** @throws TimeLimit if the promise is not settled at `deadlineMs`, by `performance.now` */
export function within<T>(deadlineMs: number, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const onTimeout = () => reject(new TimeLimit("the transaction has reached its time limit"));
    const timer = setTimeout(onTimeout, deadlineMs - performance.now());
    const stop = () => clearTimeout(timer);
    promise.then(resolve, reject).then(stop, stop);
  });
}
