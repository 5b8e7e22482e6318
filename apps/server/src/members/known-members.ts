/**
 * Keeps the members' last known addresses in `addresses.json`. The `recover` command reads the file to contact the
 * other members while this node is stopped. A running node reads it so that it can still show the URLs and alias of a
 * member that is down.
 */

import type { Node } from "@quorate/host";
import { parseAddress } from "@quorate/net";
import * as v from "valibot";

import { JsonFile } from "../json-file.ts";
import { HTTP } from "../ports.ts";

export interface KnownMember {
  readonly name: string;
  /** The member's peer address, as `host:port`. */
  readonly peer: string;
  readonly http: string;
  readonly clientUrls?: readonly string[] | undefined;
  readonly alias?: string | undefined;
}

export const knownMembersSchema: v.GenericSchema<unknown, readonly KnownMember[]> = v.array(
  v.object({
    name: v.string(),
    peer: v.string(),
    http: v.string(),
    clientUrls: v.optional(v.array(v.string())),
    alias: v.optional(v.string()),
  }),
);

export const ADDRESSES_FILE: JsonFile<{ readonly members: readonly KnownMember[] }> = new JsonFile(
  "addresses.json",
  v.object({ members: knownMembersSchema }),
);

/**
 * Reads the saved members, or returns an empty list if there is no file.
 * @throws ServerError if the file is damaged.
 */
export function readKnownMembers(dataDir: string): readonly KnownMember[] {
  return ADDRESSES_FILE.read(dataDir, "remove it")?.members ?? [];
}

/** Adds the client URLs and the alias that each member has announced to this node. */
export function withAnnounced(members: readonly KnownMember[], { announced }: Node): readonly KnownMember[] {
  return members.map((member) => {
    const [clientUrls = [], alias] = [announced.clientUrls.get(member.name), announced.aliases.get(member.name)];
    return { ...member, ...(clientUrls.length > 0 && { clientUrls }), ...(alias && { alias }) };
  });
}

/**
 * Loads the saved HTTP ports, client URLs and aliases into a node before it connects to its peers, because a member
 * that is down or whose disk is quarantined announces nothing. A damaged file is ignored, because the members announce
 * themselves again.
 */
export function recallAnnounced(dataDir: string, { announced }: Node): void {
  const saved = ADDRESSES_FILE.tryRead(dataDir);
  if (saved === undefined || saved === "damaged") return;
  for (const { name, peer, http, clientUrls = [], alias = "" } of saved.members) {
    const port = http === peer ? undefined : parseAddress(http)?.port;
    if (port !== undefined && !announced.ports.has(name)) announced.learn(name, { [HTTP.name]: port });
    announced.clientUrls.set(name, clientUrls);
    announced.aliases.set(name, alias);
  }
}

/** Saves the members durably. Does nothing if the file already has the same content. */
export function saveKnownMembers(dataDir: string, members: readonly KnownMember[]): void {
  ADDRESSES_FILE.write(dataDir, { members });
}
