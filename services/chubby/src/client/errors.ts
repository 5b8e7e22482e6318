import type { RefusalCode } from "@quorate/locks";

/** `unreachable`: no master has answered within the grace period. `closed`: the client was closed. */
export type ChubbyErrorCode = RefusalCode | "unreachable" | "closed";

/** Why a call had no effect. docs/guides/chubby.md says what a program should do about each code. */
export class ChubbyError extends Error {
  override readonly name = "ChubbyError";
  readonly code: ChubbyErrorCode;

  constructor(code: ChubbyErrorCode, reason: string) {
    super(reason);
    this.code = code;
  }
}

export function closed(): ChubbyError {
  return new ChubbyError("closed", "the client is closed");
}

/** Calls an event handler of the program. Its exceptions are uncaught ones of the process, and do not end the session. */
export function callHandler(handler: () => void): void {
  try {
    handler();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
