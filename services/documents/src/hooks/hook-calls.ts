/**
 * Calls the application's hooks, and guarantees that each call finishes exactly once and within a timeout, whatever the
 * application does.
 */

import { detached } from "@quorate/calls";
import type { Clock } from "@quorate/service";

import { withoutContext } from "./context.ts";

/**
 * A hook in the form in which the gateway calls it. It uses callbacks instead of promises, so that the simulator can
 * supply one.
 */
export type HookCall<Request, Answer> = (
  request: Request,
  reply: (answer: Answer) => void,
  fail: (error: unknown) => void,
) => void;

export interface HookCallsOptions {
  readonly clock: Clock;
  /** Timeout for one call of a hook. */
  readonly hookMs: number;
  readonly onHookFailure: (hook: string, error: unknown) => void;
  readonly onError: (error: unknown) => void;
}

interface CallHandlers<Answer> {
  /** The context or the credentials in the hook's argument, as JSON. Its values are masked in the hook's errors. */
  readonly context?: string | undefined;
  readonly reply: (answer: Answer) => void;
  readonly onFailure: (error?: unknown) => void;
}

export class HookCalls {
  private readonly options: HookCallsOptions;
  /** For each running call, a function that aborts it. */
  private readonly running = new Set<() => void>();
  private isClosed = false;

  constructor(options: HookCallsOptions) {
    this.options = options;
  }

  /**
   * Calls a hook, and then exactly one of the handlers: `reply` with its answer, or `onFailure` if it fails or times
   * out.
   */
  call<Request, Answer>(
    name: string,
    hook: HookCall<Request, Answer>,
    request: Request,
    handlers: CallHandlers<Answer>,
  ): void {
    if (this.isClosed) return handlers.onFailure();
    const { clock, hookMs, onHookFailure, onError } = this.options;
    const end = (handler: () => void): void => {
      if (!this.running.delete(abort)) return;
      cancel();
      try {
        handler();
      } catch (error) {
        onError(error);
      }
    };
    const fail = (error: unknown): void =>
      end(() => {
        const safe = withoutContext(error, handlers.context);
        onHookFailure(name, safe);
        handlers.onFailure(safe);
      });
    const cancel = clock.after(hookMs, () => fail(new Error(`no answer within ${hookMs} ms`)));
    const abort = (): void => end(handlers.onFailure);
    this.running.add(abort);
    hook(request, (answer) => end(() => handlers.reply(answer)), fail);
  }

  /** Fails all running calls, and every later one. */
  close(): void {
    this.isClosed = true;
    for (const abort of this.running) abort();
  }
}

/** Adapts one of the application's hook functions to a {@link HookCall}. */
export function hookCall<Request, Answer>(
  hook: (request: Request) => Answer | PromiseLike<Answer>,
): HookCall<Request, Answer> {
  // Call the hook in a later microtask, because it may call back into the gateway, which is in the middle of an
  // operation.
  return (request, reply, fail) => detached(() => void Promise.resolve(request).then(hook).then(reply, fail));
}

const FIRST_RETRY_MS = 250;
const MAX_RETRY_MS = 10_000;

/** Returns how long to wait before calling a hook again that has failed `failures` times. */
export function retryMs(failures: number): number {
  return Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** (failures - 1));
}
