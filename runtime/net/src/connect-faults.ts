/** Explains to an operator why a connection could not be opened, or was lost. */

import { tlsFault } from "./tls-faults.ts";

/** The meaning of the system's error codes. */
const CAUSES: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "it closed the connection",
  EPIPE: "it closed the connection",
  EHOSTUNREACH: "no route to the host",
  ENETUNREACH: "the network is unreachable",
  ETIMEDOUT: "no answer",
  ENOENT: "no such socket",
};

/** The fields that Node adds to the errors of sockets and look-ups. */
interface SocketError extends NodeJS.ErrnoException {
  readonly hostname?: string;
  readonly address?: string;
}

/** Describes the error of a socket in one phrase. If several addresses were tried, it gives the cause for each. */
export function connectFault(error: SocketError): string {
  if (error instanceof AggregateError) {
    // Node puts the error for each address that it tried into one `AggregateError`.
    const errors = error.errors as readonly SocketError[];
    return errors.map((each) => `${connectFault(each)} at ${each.address ?? "?"}`).join(", ");
  }
  const { code = "", hostname = "its name" } = error;
  if (code === "ENOTFOUND") return `unknown host: ${hostname} does not resolve`;
  if (code === "EAI_AGAIN") return `no name server answers for ${hostname}`;
  return tlsFault(error) ?? CAUSES[code] ?? error.message;
}
