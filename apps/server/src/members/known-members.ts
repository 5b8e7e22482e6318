/** The addresses of the members as a node last knew them (`addresses.json`), so that `recover` can ask them while it is stopped. */

import fs from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";

import * as v from "valibot";

import { parseJson } from "../http/requests.ts";
import { readJsonFile, writeJsonFile } from "../json-file.ts";

export interface KnownMember {
  readonly name: string;
  /** `host:port`. */
  readonly peer: string;
  readonly http: string;
}

const FILE = "addresses.json";

export const knownMembersSchema: v.GenericSchema<unknown, readonly KnownMember[]> = v.array(
  v.object({ name: v.string(), peer: v.string(), http: v.string() }),
);

/** @throws ServerError if the file is damaged. */
export function readKnownMembers(dataDir: string): readonly KnownMember[] {
  return readJsonFile(path.join(dataDir, FILE), knownMembersSchema, "remove it") ?? [];
}

/** Writes the file durably, unless it has this content. */
export function saveKnownMembers(dataDir: string, members: readonly KnownMember[]): void {
  const file = path.join(dataDir, FILE);
  const before = fs.existsSync(file) ? parseJson(fs.readFileSync(file, "utf8")) : undefined;
  if (!isDeepStrictEqual(before, members)) writeJsonFile(file, members);
}
