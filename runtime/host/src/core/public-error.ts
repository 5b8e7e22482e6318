/**
 * Translates the error classes of a node's internals into those that an application may see
 * (docs/reference/conventions.md).
 */

import { isError } from "@quorate/kernel";
import { QuorateError } from "@quorate/calls";

import { HostError } from "./errors.ts";

/**
 * Returns the error to hand to an application in place of a `HostError`, `StorageError`, `ListenError` or
 * `ServerError`. A wrong option becomes a TypeError or a RangeError, and everything else a QuorateError. Each has the
 * original as its `cause`. Any other error, such as one that the application's own function has thrown, is returned
 * unchanged.
 */
export function publicError(error: unknown): Error {
  if (!isError(error)) return new Error(String(error), { cause: error });
  if (error instanceof HostError) return ofHost(error);
  // The other classes are recognized by their names, because their modules do not load in a browser.
  switch (error.name) {
    case "StorageError":
      return new QuorateError("storage", error.message, "never", { cause: error });
    case "ListenError":
      return new QuorateError("address", error.message, "never", { cause: error });
    case "ServerError":
      // The cast is safe because every ServerError has these fields.
      return ofServer(error as ServerError);
    default:
      return error;
  }
}

interface ServerError extends Error {
  readonly data: { readonly code: string; readonly value?: unknown };
}

function ofHost(cause: HostError): Error {
  const { data, message } = cause;
  const options = { cause };
  switch (data.code) {
    case "configuration":
      return new TypeError(message, options);
    case "unusableData":
    case "directoryRejected":
    case "lostData":
    case "secondCluster":
    case "beyondRepair":
    case "valueLost":
      return new QuorateError("storage", message, "never", options);
    case "refused":
    case "foundsAlone":
    case "removed":
    case "halted":
      return new QuorateError("refused", message, "never", options);
    case "changeRefused": {
      const isTemporary = data.problem === "pending" || data.problem === "notReady";
      return new QuorateError(isTemporary ? "unavailable" : "refused", message, "never", options);
    }
    case "resumes":
    case "stopped":
      return new QuorateError("closed", message, "never", options);
    case "overloaded":
    case "checkpointRefused":
      return new QuorateError("unavailable", message, "never", options);
    // These three get a text of their own, because QuorateError adds the remark that the outcome is unknown.
    case "timeout":
      return new QuorateError("unavailable", `no answer within ${data.afterMs} ms`, "unknown", options);
    case "sessionLost":
      return new QuorateError("unavailable", "the session has expired", "unknown", options);
    case "rejected": {
      const reason = `the leader has not confirmed the change (${data.reason})`;
      return new QuorateError("unavailable", reason, data.definite ? "never" : "unknown", options);
    }
  }
}

function ofServer(cause: ServerError): Error {
  const { data, message } = cause;
  const options = { cause };
  // A node wraps an error of its disk or its ports to add advice. The code should still say what has failed.
  const inner = cause.cause === undefined ? undefined : publicError(cause.cause);
  if (inner instanceof QuorateError) return new QuorateError(inner.code, message, inner.outcome, options);
  if (data.code === "transient") return new QuorateError("unavailable", message, "never", options);
  if (data.code === "node" || data.code === "removed") return new QuorateError("refused", message, "never", options);
  return typeof data.value === "number" ? new RangeError(message, options) : new TypeError(message, options);
}
