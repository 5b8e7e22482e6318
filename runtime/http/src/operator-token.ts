/**
 * The operator token: a secret in a file, which a client presents to back up or change a cluster. By default all nodes
 * and commands of one user share one file, so a cluster on one machine needs no setting.
 */

import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { isLoopback, parseAddress } from "@quorate/net";
import { readTextFile } from "@quorate/net/text-file";

/**
 * The header that carries the operator token. We cannot use `Authorization`, because the same request may carry a
 * service user's token there.
 */
export const OPERATOR_HEADER = "quorate-operator-token";

const TOKEN = /^[!-~]{16,1024}$/;

/** The token file of this user. @throws Error if the user has no home directory */
export function defaultTokenFile(): string {
  return path.join(os.homedir(), ".config", "quorate", "operator-token");
}

/**
 * Writes a random token that only this user can read, unless the file exists.
 * @throws Error of the file system
 */
export function createOperatorToken(file: string): void {
  if (fs.existsSync(file)) return;
  fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  const draft = `${file}.${randomBytes(8).toString("hex")}`;
  try {
    fs.writeFileSync(draft, `${randomBytes(32).toString("hex")}\n`, { mode: 0o600, flush: true });
    // Publish the file with a hard link. Unlike a rename, it fails if another node has created the file first, so nodes
    // that start together share one token.
    fs.linkSync(draft, file);
  } catch (error) {
    if (!fs.existsSync(file)) throw error;
  } finally {
    fs.rmSync(draft, { force: true });
  }
}

/**
 * Reads the operator token from its file.
 * @throws Error if the file is unreadable, is open to all users, or contains no token
 */
export function readOperatorToken(file: string): string {
  const token = readTextFile(file).trim();
  if (process.platform !== "win32" && (fs.statSync(file).mode & 0o006) !== 0) {
    throw new Error(`all users of this machine have access to ${file}: replace the token, and run chmod o-rw`);
  }
  if (TOKEN.test(token)) return token;
  throw new Error(`${file} must contain one token of 16 to 1024 ASCII characters, without spaces`);
}

/**
 * Checks a presented token in constant time. The file is read on every call, so that the token can be replaced without
 * a restart.
 */
export function isOperatorToken(presented: string, file: string): boolean {
  const digest = (text: string): Buffer => createHash("sha256").update(text).digest();
  try {
    return timingSafeEqual(digest(presented), digest(readOperatorToken(file)));
  } catch {
    return false;
  }
}

/**
 * Returns the headers that authenticate an operator's request to the node at `host:port`.
 * @param file - The token file. Default: `QUORATE_OPERATOR_TOKEN_FILE`. If neither is set, this user's own token is
 *   sent, but only to a node on this machine. A remote node could otherwise use it to control the clusters on this
 *   machine.
 * @throws Error as {@link readOperatorToken} does, if the file was named explicitly
 */
export function operatorHeaders(endpoint: string, file?: string): Readonly<Record<string, string>> {
  const named = file || process.env["QUORATE_OPERATOR_TOKEN_FILE"];
  if (named) return { [OPERATOR_HEADER]: readOperatorToken(named) };
  try {
    if (!isThisMachine(parseAddress(endpoint)?.host ?? "")) return {};
    return { [OPERATOR_HEADER]: readOperatorToken(defaultTokenFile()) };
  } catch {
    // Send the request without a token, because the client may have a certificate instead. If it has none, the node's
    // refusal explains what to do.
    return {};
  }
}

function isThisMachine(host: string): boolean {
  if (isLoopback(host) || host === "0.0.0.0" || host === "::") return true;
  return Object.values(os.networkInterfaces()).some((addresses = []) => {
    return addresses.some(({ address }) => address === host);
  });
}
