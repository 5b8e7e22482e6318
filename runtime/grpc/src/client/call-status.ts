/** The final status of a gRPC call, as the client sees it. */

import { Http2Code } from "../http2/protocol.ts";
import { Status } from "../server/status.ts";
import type { TransportStream } from "./transport.ts";

export interface CallStatus {
  /** The gRPC status code: one of {@link Status}, or any other number that the server sent. */
  readonly code: number;
  readonly message: string;
  /** True if the call's outcome is unknown: the server has not reported success, but may have executed the call. */
  readonly isUnknown: boolean;
}

/** The status of a call that was not sent, since its connection had ended. */
export const UNSENT: CallStatus = { code: Status.unavailable, message: "the connection was closed", isUnknown: false };

export const TIMED_OUT: CallStatus = { code: Status.deadlineExceeded, message: "no answer in time", isUnknown: true };

/** Status codes that leave the outcome unknown, because a server may send them after it has begun to execute a call. */
const AMBIGUOUS: ReadonlySet<number> = new Set([
  Status.cancelled,
  Status.unknown,
  Status.deadlineExceeded,
  Status.aborted,
  Status.internal,
  Status.unavailable,
  Status.dataLoss,
]);

export function statusOf(stream: TransportStream): Promise<CallStatus> {
  return new Promise((resolve) => {
    let status: CallStatus | undefined;
    stream.on("trailers", ({ "grpc-status": given, "grpc-message": message = "" }) => {
      if (given === undefined) return;
      const code = Number(given);
      status = { code, message: decoded(message), isUnknown: AMBIGUOUS.has(code) };
    });
    stream.on("close", () => resolve(status ?? broken(stream.rstCode)));
  });
}

/** The status of a call whose stream closed before the server sent a `grpc-status`. */
function broken(resetCode: number | undefined): CallStatus {
  if (resetCode === Http2Code.noError) {
    return { ...UNSENT, message: "the answer has no gRPC status: is a proxy refusing the call?", isUnknown: true };
  }
  // REFUSED_STREAM means that the server has not processed the call.
  return { ...UNSENT, isUnknown: resetCode !== Http2Code.refusedStream };
}

function decoded(message: string): string {
  try {
    return decodeURIComponent(message);
  } catch {
    return message;
  }
}
