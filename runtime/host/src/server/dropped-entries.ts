/** Keeps entries that a group has dropped from its log, so that an operator can examine them (virtual-log-G10). */

import fs from "node:fs";
import path from "node:path";

import { replaceFile } from "@quorate/storage";

import type { Dependencies } from "../core/group/hosted-group.ts";

const DIRECTORY = "dropped";
/**
 * Maximum number of files with dropped log entries. A limit is needed because nearly every leader that is killed under
 * load produces such a file.
 */
const MAX_FILES = 100;

/**
 * Returns a function that writes dropped entries to a file in the data directory, with one line of JSON for each entry.
 */
export function droppedIn(dataDir: string): NonNullable<Dependencies["keepDropped"]> {
  return (group, { index, entries }) => {
    const directory = path.join(dataDir, DIRECTORY);
    fs.mkdirSync(directory, { recursive: true });
    const time = new Date().toISOString().replaceAll(":", "-");
    const file = path.join(directory, `${time}-group-${group}.jsonl`);
    const lines = entries.map(({ term, kind, data }, at) => {
      const base64 = data.toBase64();
      return `${JSON.stringify({ index: index + at, term, kind, base64 })}\n`;
    });
    replaceFile(file, lines.join(""), 0o600);
    for (const old of fs.readdirSync(directory).toSorted().slice(0, -MAX_FILES)) {
      fs.rmSync(path.join(directory, old), { force: true });
    }
    return file;
  };
}
