/**
 * Errors of JSON-RPC. Codes and words are those of go-ethereum: clients recognise a reverted call, an
 * unknown method or missing funds by them.
 */

import { bytesToHex } from "@ethereumjs/util";

import { revertReason } from "../execution/revert-reason.ts";

export const CODES = {
  parse: -32_700,
  request: -32_600,
  method: -32_601,
  params: -32_602,
  internal: -32_603,
  server: -32_000,
  reverted: 3,
} as const;

export class RpcError extends Error {
  override readonly name = "RpcError";
  readonly code: number;
  readonly data: unknown;

  constructor(code: number, message: string, data?: unknown) {
    super(message);
    this.code = code;
    this.data = data;
  }
}

/** @param remedy - What to use instead. */
export function unknownMethod(method: string, remedy?: string): RpcError {
  const text = `the method ${method} does not exist/is not available`;
  return new RpcError(CODES.method, remedy === undefined ? text : `${text}: ${remedy}`);
}

export function invalidParams(message: string): RpcError {
  return new RpcError(CODES.params, message);
}

export function refused(message: string): RpcError {
  return new RpcError(CODES.server, message);
}

/** A contract has reverted a call. */
export function reverted(output: Uint8Array): RpcError {
  const reason = revertReason(output);
  const text = reason === undefined ? "execution reverted" : `execution reverted: ${reason}`;
  return new RpcError(CODES.reverted, text, bytesToHex(output));
}
