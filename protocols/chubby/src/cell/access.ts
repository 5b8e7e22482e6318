/** Access control by ACL files. An ACL file lists one principal (client name) per line, and `*` stands for everyone. */

import { MalformedInput, Reader, readUtf8 } from "@quorate/kernel";

import type { Files } from "./files.ts";
import type { FileNode, Right } from "./records.ts";

/** The directory of ACL files. */
export const ACL_DIRECTORY = "/acl";
/** The principal that has all rights, so that a wrong ACL can be repaired. */
export const OPERATOR = "operator";
/** Cache of parsed ACL files. A file's contents are immutable, so each version is parsed only once. */
const parsed: WeakMap<Uint8Array, ReadonlySet<string>> = new WeakMap();

/**
 * Whether a client has the given right to a file. If the ACL file is missing or unreadable, only the operator has it.
 */
export function isAllowed(files: Files, { acl }: FileNode, right: Right, principals: readonly string[]): boolean {
  const name = acl[right];
  if (name === "" || principals.includes(OPERATOR)) return true;
  const list = files.get(`${ACL_DIRECTORY}/${name}`);
  if (list === undefined) return false;
  const lines = linesOf(list.contents);
  return lines.has("*") || principals.some((principal) => lines.has(principal));
}

/** Whether a list with these contents has the line `*`. */
export function admitsEveryone(contents: Uint8Array): boolean {
  return linesOf(contents).has("*");
}

function linesOf(contents: Uint8Array): ReadonlySet<string> {
  let lines = parsed.get(contents);
  if (lines === undefined) {
    const text = textOf(contents).split("\n");
    parsed.set(contents, (lines = new Set(text.map((line) => line.trim()))));
  }
  return lines;
}

function textOf(contents: Uint8Array): string {
  try {
    return readUtf8(new Reader(contents), contents.length);
  } catch (error) {
    if (error instanceof MalformedInput) return "";
    throw error;
  }
}
