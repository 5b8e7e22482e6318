/**
 * The address of a key space of another cluster: `quorate://HOST:PORT,HOST:PORT/NAME`, with the HTTP ports of its nodes.
 * The registration adds the parameter `ledger`, which identifies that cluster.
 */

import fs from "node:fs";

import type { ClientTls } from "@quorate/http";
import { parseAddress } from "@quorate/net";

import { messageOf, ParticipantError } from "./participant.ts";

export interface KeyspaceAddress {
  readonly endpoints: readonly string[];
  /** The name of the key space in its own cluster. */
  readonly keyspace: string;
  /** The name of that cluster's ledger. Undefined before the registration, and in one of an earlier build. */
  readonly ledger: string | undefined;
  readonly tls: ClientTls | undefined;
}

const ADDRESS = /^quorate(s?):\/\/([^/?@]+)\/([a-z0-9_-]+)(?:\?(.*))?$/;
const FORM =
  "its address must be quorate://HOST:PORT,HOST:PORT/KEYSPACE, or with TLS quorates://…?ca=FILE&cert=FILE&key=FILE";
const TLS_FILES = new Set(["ca", "cert", "key"]);

/** Reads the files that the address names. @throws ParticipantError */
export function readKeyspaceAddress(participant: string, url: string): KeyspaceAddress {
  const [, secure, hosts = "", keyspace = "", query] = ADDRESS.exec(url) ?? [];
  const endpoints = hosts.split(",");
  const files = [...new URLSearchParams(query)].filter(([name]) => name !== "ledger");
  const ledger = ledgerOf(url);
  const isValid =
    /^[a-z0-9]*$/.test(ledger ?? "") &&
    endpoints.every((endpoint) => parseAddress(endpoint) !== undefined) &&
    files.every(([name]) => secure === "s" && TLS_FILES.has(name));
  if (!isValid) throw new ParticipantError(participant, FORM);
  try {
    const pems = files.map(([name, file]) => [name, fs.readFileSync(file, "utf8")] as const);
    const tls = secure === "s" ? Object.fromEntries(pems) : undefined;
    return { endpoints, keyspace, ledger, tls };
  } catch (error) {
    throw new ParticipantError(
      participant,
      `a file of its address cannot be read: ${messageOf(error)}`,
      error,
    );
  }
}

/** The last ledger in the address of a key space; undefined without one, and for other addresses. */
export function ledgerOf(url: string): string | undefined {
  return new URLSearchParams(ADDRESS.exec(url)?.[4]).getAll("ledger").at(-1);
}

/** An address at which only the cluster with that ledger is accepted. Unchanged without a ledger. */
export function withLedger(url: string, ledger: string | undefined): string {
  if (ledger === undefined || ledger === ledgerOf(url)) return url;
  return `${url}${url.includes("?") ? "&" : "?"}ledger=${ledger}`;
}

/** Whether `url` may lead to the same key space as the address that is registered. */
export function isSameKeyspace(registered: string, url: string): boolean {
  const ledger = ledgerOf(registered);
  const isSameName = ADDRESS.exec(registered)?.[3] === ADDRESS.exec(url)?.[3];
  return isSameName && (ledger === undefined || ledger === ledgerOf(url));
}
