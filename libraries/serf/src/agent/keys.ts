/** Applies the cluster's key operations (install, use, remove, list) to this node's keyring. */

import { messageOf } from "@quorate/kernel";
import type { KeyAnswer, KeyOperation } from "@quorate/gossip";
import type { Logger } from "@quorate/net/logging";

import { type Keyring, KeyringError } from "../wire/keyring.ts";
import { writeKeyring } from "./files.ts";

/** Maximum number of keys in an answer, which must fit into a query response. */
const LISTED_KEYS = 16;

/** Performs an operation on the keyring. Its error messages have the same wording as Serf's. */
export function performKeyRequest(
  operation: KeyOperation,
  key: Uint8Array,
  config: { readonly keyring: Keyring | undefined; readonly keyringFile: string | undefined },
  logger: Logger,
): KeyAnswer {
  const { keyring, keyringFile } = config;
  if (keyring === undefined) {
    const verb = operation === "list" ? "Keyring is empty" : "No keyring to modify";
    return failed(`${verb} (encryption not enabled)`);
  }
  if (operation === "list") return listed(keyring);
  logger.info({ operation }, "key operation");
  try {
    keyring[operation](key);
    if (keyringFile !== undefined) writeKeyring(keyringFile, keyring);
    return { result: true, message: "", keys: [], primaryKey: "" };
  } catch (error) {
    const message = messageOf(error);
    logger.error({ operation, reason: message }, "key operation failed");
    return failed(error instanceof KeyringError ? message : `cannot write the keyring: ${message}`);
  }
}

function listed(keyring: Keyring): KeyAnswer {
  const all = keyring.list().map((key) => key.toBase64());
  const keys = all.slice(0, LISTED_KEYS);
  const message =
    keys.length < all.length ? `truncated key list response, showing first ${keys.length} of ${all.length} keys` : "";
  return { result: true, message, keys, primaryKey: keyring.primary.toBase64() };
}

function failed(message: string): KeyAnswer {
  return { result: false, message, keys: [], primaryKey: "" };
}
