/** Requests to the master of a cell, wherever it is. */

import {
  type CallOutcome,
  Connections,
  Failover,
  type Limit,
  NodeFailure,
  pause,
  QuorateError,
  requestMs,
} from "@quorate/calls";
import type { Answer } from "@quorate/chubby-protocol";

import { type CallResponse, CallSocket, type CallSocketOptions } from "./call-socket.ts";
import { ChubbyError, type ChubbyReason, closed, hasReason, isRead, refusal } from "./errors.ts";

export interface MasterOptions extends CallSocketOptions {
  /** `host:port` of the nodes' HTTP ports. */
  readonly endpoints: readonly string[];
}

/** An answer as JSON: bytes are in Base64. */
export type JsonAnswer = Exclude<Answer, { readonly type: "file" | "refused" }> | JsonFile;
type JsonFile = Omit<Extract<Answer, { readonly type: "file" }>, "contents"> & { readonly contents: string };

/** One attempt of a call. */
interface MasterRequest {
  readonly body: object;
  /** How long to wait for the answer. */
  readonly waitMs: number;
  /** The authorization of the client on whose behalf a proxy sends the call. */
  readonly authorization?: string;
  /** Is called if the attempt fails in such a way that the call may have been executed, or may still be. */
  readonly onUnknown?: (() => void) | undefined;
}

const RETRY_MS = 50;

export class MasterClient {
  private readonly connections: Connections<{ readonly connection: CallSocket }>;

  constructor({ endpoints, ...options }: MasterOptions) {
    const failover = new Failover(endpoints, { maxPauseMs: RETRY_MS });
    this.connections = new Connections(failover, async (endpoint) => {
      return { connection: new CallSocket(endpoint, options) };
    });
  }

  /**
   * Sends a call, and retries until a master answers it. Every call is safe to repeat, because changes carry sequence
   * numbers.
   * @param timeoutMs - Time for all attempts; 0 for a single one.
   * @param request - Called for each attempt.
   * @param limit - The signal and the timeout of the application's call, if it has any.
   * @throws ChubbyError if the master refuses, if none answers, or if the client was closed.
   */
  async call<T = JsonAnswer>(
    name: string,
    timeoutMs: number,
    request: (leftMs: number) => MasterRequest,
    limit?: Limit,
  ): Promise<T> {
    const effect = isRead(name) ? "none" : "idempotent";
    const options = { effect, deadline: performance.now() + requestMs(timeoutMs, limit), unavailable } as const;
    try {
      return await this.connections.run(
        async ({ connection }, leftMs) => {
          const attempt = request(leftMs);
          try {
            return await this.send<T>(name, attempt, connection, limit?.signal);
          } catch (error) {
            if (error instanceof NodeFailure && error.type === "unknown") attempt.onUnknown?.();
            throw error;
          }
        },
        options,
        limit,
      );
    } catch (error) {
      throw error instanceof QuorateError && error.code === "closed" ? closed(error.outcome) : error;
    }
  }

  close(): void {
    this.connections.close();
  }

  private async send<T>(name: string, request: MasterRequest, socket: CallSocket, signal?: AbortSignal): Promise<T> {
    let response: CallResponse;
    try {
      response = await socket.call(name, request.body, request.waitMs, request.authorization, signal);
    } catch (error) {
      throw new NodeFailure(socket.wasAccepted ? "unknown" : "absent", (error as Error).message);
    }
    const { status, body } = response;
    if (status === 200) return body as T;
    const { code, error } = body as { readonly code: string; readonly error: string };
    if (status < 500) throw refusal(name, code as ChubbyReason, error);
    // Treat a server error as a failed attempt. `unavailable` only means that the master is overloaded, so in that case
    // retry at the same node.
    throw new NodeFailure("unknown", `${socket.endpoint}: ${error}`, { keepsNode: code === "unavailable" });
  }
}

/**
 * Repeats a call for as long as it fails because no master answers. The call must be safe to repeat.
 * @param warn - Is called before the first repetition.
 */
export async function untilAnswered<T>(
  call: () => Promise<T>,
  limit: Limit | undefined,
  warn?: (error: Error) => void,
): Promise<T> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await call();
    } catch (error) {
      if (!hasReason(error, "unreachable") || limit?.signal.aborted === true) throw error;
      if (isFirst) warn?.(error as Error);
      await pause(RETRY_MS);
    }
  }
}

function unavailable({ message }: NodeFailure, outcome: CallOutcome): ChubbyError {
  return new ChubbyError("unreachable", `no master answers (${message})`, outcome);
}
