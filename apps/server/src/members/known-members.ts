/**
 * Keeps the members' last known addresses in `addresses.json`. The `recover` command reads the file to contact the
 * other members while this node is stopped. A running node reads it so that it can still show the URLs and alias of a
 * member that is down.
 */

import fs from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";

import type { Node } from "@quorate/host";
import * as v from "valibot";

import { parseJson } from "../http/requests.ts";
import { readJsonFile, writeJsonFile } from "../json-file.ts";

export interface KnownMember {
  readonly name: string;
  /** The member's peer address, as `host:port`. */
  readonly peer: string;
  readonly http: string;
  readonly clientUrls?: readonly string[] | undefined;
  readonly alias?: string | undefined;
}

const FILE = "addresses.json";

export const knownMembersSchema: v.GenericSchema<unknown, readonly KnownMember[]> = v.array(
  v.object({
    name: v.string(),
    peer: v.string(),
    http: v.string(),
    clientUrls: v.optional(v.array(v.string())),
    alias: v.optional(v.string()),
  }),
);

/**
 * Reads the saved members, or returns an empty list if there is no file.
 * @throws ServerError if the file is damaged.
 */
export function readKnownMembers(dataDir: string): readonly KnownMember[] {
  return readJsonFile(path.join(dataDir, FILE), knownMembersSchema, "remove it") ?? [];
}

/** Adds the client URLs and the alias that each member has announced to this node. */
export function withAnnounced(members: readonly KnownMember[], { announced }: Node): readonly KnownMember[] {
  return members.map((member) => {
    const [clientUrls = [], alias] = [announced.clientUrls.get(member.name), announced.aliases.get(member.name)];
    return { ...member, ...(clientUrls.length > 0 && { clientUrls }), ...(alias && { alias }) };
  });
}

/**
 * Loads the saved client URLs and aliases into a node before it connects to its peers. This is the inverse of {@link
 * withAnnounced}.
 * @throws ServerError if the file is damaged.
 */
export function recallAnnounced(dataDir: string, { announced }: Node): void {
  for (const { name, clientUrls = [], alias = "" } of readKnownMembers(dataDir)) {
    announced.clientUrls.set(name, clientUrls);
    announced.aliases.set(name, alias);
  }
}

/** Saves the members durably. Does nothing if the file already has the same content. */
export function saveKnownMembers(dataDir: string, members: readonly KnownMember[]): void {
  const file = path.join(dataDir, FILE);
  const before = fs.existsSync(file) ? parseJson(fs.readFileSync(file, "utf8")) : undefined;
  if (!isDeepStrictEqual(before, members)) writeJsonFile(file, members);
}
