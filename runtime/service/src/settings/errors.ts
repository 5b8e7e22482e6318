/**
 * The errors that keep a node from starting or continuing, because of its settings or its membership in the cluster.
 */

import { messageOf } from "@quorate/kernel";
import { inspect } from "node:util";

export type ServerErrorData =
  /** A setting has an invalid value; `source` is its flag, variable or key in the file. */
  | { readonly code: "setting"; readonly source: string; readonly value: unknown; readonly allowed: string }
  /** A required setting is missing, or a flag is unknown. */
  | { readonly code: "usage"; readonly reason: string }
  /** Settings contradict each other, or a file that they name is unusable. */
  | { readonly code: "settings"; readonly reason: string }
  /** A node did not start, or has stopped permanently. */
  | { readonly code: "node"; readonly node: string; readonly reason: string }
  /** The node has stopped because of a temporary problem, and can work again after a restart. */
  | { readonly code: "transient"; readonly reason: string }
  /** The cluster has removed the node. */
  | { readonly code: "removed"; readonly reason: string };

/** The error class of nodes and of their services. Its message is one line for the operator. */
export class ServerError extends Error {
  override readonly name = "ServerError";
  readonly data: ServerErrorData;

  /** @param cause - The original error, if there is one. */
  constructor(data: ServerErrorData, cause?: unknown) {
    super(describe(data), { cause });
    this.data = data;
  }
}

/** The message of any thrown value, in one line. */
export function reasonOf(error: unknown): string {
  const text = messageOf(error);
  return text.trim().replaceAll(/\s*\n\s*/g, " ");
}

function describe(data: ServerErrorData): string {
  switch (data.code) {
    case "setting":
      return `${data.source} is ${shown(data.value)}, but must be ${data.allowed}`;
    case "node":
      return `${data.node}: ${data.reason}`;
    case "usage":
    case "transient":
    case "removed":
    case "settings":
      return data.reason;
  }
}

function shown(value: unknown): string {
  const text = typeof value === "string" ? JSON.stringify(value) : inspect(value);
  return text.length > 80 ? `${text.slice(0, 77)}...` : text;
}
