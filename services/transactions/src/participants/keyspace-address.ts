/**
 * The address of a key space of another cluster: `quorate://HOST:PORT,HOST:PORT/NAME`, with the HTTP ports of its nodes.
 */

import fs from "node:fs";

import type { ClientTls } from "@quorate/calls";
import { messageOf } from "@quorate/kernel";
import { parseAddress } from "@quorate/net";

import { ParticipantError } from "./participant.ts";

export interface KeyspaceAddress {
  readonly endpoints: readonly string[];
  /** The name of the key space in its own cluster. */
  readonly keyspace: string;
  readonly tls: ClientTls | undefined;
}

const ADDRESS = /^quorate(s?):\/\/([^/?@]+)\/([a-z0-9_-]+)(?:\?(.*))?$/;
const FORM =
  "its address must be quorate://HOST:PORT,HOST:PORT/KEYSPACE, or with TLS quorates://…?ca=FILE&cert=FILE&key=FILE";
const TLS_FILES = new Set(["ca", "cert", "key"]);

/**
 * Parses a key space's address, and reads the TLS files that it names.
 * @throws ParticipantError
 */
export function readKeyspaceAddress(participant: string, url: string): KeyspaceAddress {
  const [, secure, hosts = "", keyspace = "", query] = ADDRESS.exec(url) ?? [];
  const endpoints = hosts.split(",");
  const files = [...new URLSearchParams(query)];
  const isValid =
    endpoints.every((endpoint) => parseAddress(endpoint) !== undefined) &&
    files.every(([name]) => secure === "s" && TLS_FILES.has(name));
  if (!isValid) throw new ParticipantError(participant, FORM);
  try {
    const pems = files.map(([name, file]) => [name, fs.readFileSync(file, "utf8")] as const);
    const tls = secure === "s" ? Object.fromEntries(pems) : undefined;
    return { endpoints, keyspace, tls };
  } catch (error) {
    throw new ParticipantError(participant, `a file of its address cannot be read: ${messageOf(error)}`, error);
  }
}
