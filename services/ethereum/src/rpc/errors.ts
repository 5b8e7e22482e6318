/**
 * JSON-RPC errors. Their codes and messages match go-ethereum's, because that is how clients recognise a reverted call,
 * an unknown method or insufficient funds.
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

/**
 * Creates the error for a method that this node does not have.
 * @param remedy - Advice on what to use instead.
 */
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

/** Creates the error for a call that a contract has reverted. It carries the reason and the raw output. */
export function reverted(output: Uint8Array): RpcError {
  const reason = revertReason(output);
  const text = reason === undefined ? "execution reverted" : `execution reverted: ${reason}`;
  return new RpcError(CODES.reverted, text, bytesToHex(output));
}
