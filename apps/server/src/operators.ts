/**
 * Decides which clients are operators: those with an operator's certificate, and those with the operator token. A
 * client's IP address grants no rights, because behind a proxy on the node's machine every visitor would appear to be
 * local.
 */

import type { Socket } from "node:net";

import {
  createOperatorToken,
  defaultTokenFile,
  isOperatorToken,
  OPERATOR_HEADER,
  readOperatorToken,
} from "@quorate/http";
import { isIssuedTo, isTrusted } from "@quorate/net";
import { reasonOf, ServerError } from "@quorate/service/settings";

export interface OperatorRules {
  /** The DNS names that identify operators in client certificates. Empty if the node does not check certificates. */
  readonly operators: readonly string[];
  /** Path of the file with the operator token. Undefined if the node accepts no token. */
  readonly tokenFile: string | undefined;
}

interface OperatorSettings {
  readonly clientTls: { readonly ca?: string } | undefined;
  readonly operators: readonly string[];
  readonly operatorTokenFile: string;
  readonly listeners?: { readonly http: readonly unknown[] } | undefined;
}

/**
 * Derives the operator rules from the settings, and creates the token file if it is missing. A node that checks client
 * certificates, or has no HTTP port, accepts a token only if `--operator-token-file` is given.
 * @param warn - Called if the default token file is unusable, for example without a home directory. The node then has
 *   no operators.
 * @throws ServerError if the file given by `--operator-token-file` is unusable.
 */
export function operatorRules(settings: OperatorSettings, warn: (text: string) => void): OperatorRules {
  const { clientTls, operatorTokenFile: named } = settings;
  const checksCertificates = clientTls?.ca !== undefined;
  const operators = checksCertificates ? settings.operators : [];
  const hasHttpPort = settings.listeners?.http.length !== 0;
  if ((checksCertificates || !hasHttpPort) && named === "") return { operators, tokenFile: undefined };
  try {
    const tokenFile = named || defaultTokenFile();
    createOperatorToken(tokenFile);
    readOperatorToken(tokenFile);
    return { operators, tokenFile };
  } catch (error) {
    const reason = `--operator-token-file: ${reasonOf(error)}`;
    if (named !== "") throw new ServerError({ code: "settings", reason }, error);
    warn(`backups and other operations are refused without ${reason}`);
    return { operators, tokenFile: undefined };
  }
}

/** Implements `OperatorDenial`: returns the reason why a client is not an operator, or undefined if it is one. */
export function denialOf(
  socket: Socket,
  header: (name: string) => unknown,
  { operators, tokenFile }: OperatorRules,
): string | undefined {
  if (operators.some((name) => isCertified(socket, [name]))) return undefined;
  const token = header(OPERATOR_HEADER);
  if (tokenFile !== undefined && typeof token === "string") {
    if (isOperatorToken(token, tokenFile)) return undefined;
    return "the operator token does not match this node's: pass the right one with --operator-token-file";
  }
  if (operators.length > 0) {
    const names = operators.map((name) => `DNS:${name}`).join(" or ");
    return `only with a certificate for ${names}, signed by --trusted-ca-file`;
  }
  return tokenFile === undefined
    ? "this node has no operator token: start it with --operator-token-file"
    : "only with the operator token: run quorate as the node's user on its machine, or give --operator-token-file";
}

/** Whether a client has a trusted certificate for all of these names and IP addresses. */
export function isCertified(socket: Socket, hosts: readonly string[]): boolean {
  if (!isTrusted(socket) || hosts.length === 0) return false;
  const certificate = socket.getPeerX509Certificate();
  return hosts.every((host) => isIssuedTo(certificate, host));
}
