/** Checks the arguments of the client's calls, and runs a call under its `signal` and `timeoutMs`. */

import { CALL_OPTIONS, type CallOptions, type Limit, limited } from "@quorate/calls";
import { checkChoice, checkOptionNames, checkTypes, shownValue } from "@quorate/kernel";
import { type Acl, FILE_BYTES, type LockMode } from "@quorate/chubby-protocol";

import { ChubbyError, late } from "./errors.ts";

/**
 * Like `limited`, but a timeout is a `ChubbyError`.
 * @param lock - The path of the lock that the call waits for, if it does.
 */
export function withLimit<T>(
  options: CallOptions | undefined,
  call: (limit: Limit | undefined) => Promise<T>,
  known: Readonly<Record<string, true>> = CALL_OPTIONS,
  lock?: string,
): Promise<T> {
  return options === undefined ? call(undefined) : limited(options, call, known, { late, lock });
}

/**
 * @throws TypeError unless the contents are a string or a Uint8Array, or ChubbyError `quota` if no file can hold them.
 */
export function base64Of(contents: Uint8Array | string): string {
  if (typeof contents !== "string" && !ArrayBuffer.isView(contents)) {
    throw new TypeError(`the contents are ${shownValue(contents)}, but must be a string or a Uint8Array`);
  }
  const bytes = Buffer.from(contents);
  if (bytes.length > FILE_BYTES) throw new ChubbyError("quota", `a file can have at most ${FILE_BYTES} bytes`);
  return bytes.toString("base64");
}

/** @throws TypeError for an unknown or missing permission. */
export function checkAcl(acl: Acl): void {
  checkOptionNames(acl, { read: true, write: true, change: true }, "acl");
  checkTypes(acl, { read: "", write: "", change: "" }, "acl");
}

export function modeOf(options: { readonly mode?: LockMode | undefined } | undefined): LockMode {
  checkChoice("mode", options?.mode, ["exclusive", "shared"]);
  return options?.mode ?? "exclusive";
}
