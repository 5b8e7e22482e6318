/**
 * The addresses of the members as a node last knew them (`addresses.json`), so that `recover` can ask them while it is
 * stopped, and so that it lists a member that is down with what that has announced.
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
  /** `host:port`. */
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

/** @throws ServerError if the file is damaged. */
export function readKnownMembers(dataDir: string): readonly KnownMember[] {
  return readJsonFile(path.join(dataDir, FILE), knownMembersSchema, "remove it") ?? [];
}

/** Adds what the members have announced. */
export function withAnnounced(
  members: readonly KnownMember[],
  { announced }: Node,
): readonly KnownMember[] {
  return members.map((member) => {
    const [clientUrls = [], alias] = [
      announced.clientUrls.get(member.name),
      announced.aliases.get(member.name),
    ];
    return { ...member, ...(clientUrls.length > 0 && { clientUrls }), ...(alias && { alias }) };
  });
}

/** The inverse of {@link withAnnounced}, before the node connects. @throws ServerError if the file is damaged. */
export function recallAnnounced(dataDir: string, { announced }: Node): void {
  for (const { name, clientUrls = [], alias = "" } of readKnownMembers(dataDir)) {
    announced.clientUrls.set(name, clientUrls);
    announced.aliases.set(name, alias);
  }
}

/** Writes the file durably, unless it has this content. */
export function saveKnownMembers(dataDir: string, members: readonly KnownMember[]): void {
  const file = path.join(dataDir, FILE);
  const before = fs.existsSync(file) ? parseJson(fs.readFileSync(file, "utf8")) : undefined;
  if (!isDeepStrictEqual(before, members)) writeJsonFile(file, members);
}
