/** Small JSON files in the data directory of a node. */

import fs from "node:fs";

import { ServerError } from "@quorate/service/settings";
import { replaceFile } from "@quorate/storage";
import * as v from "valibot";

import { parseJson } from "./http/requests.ts";
import { readText } from "./settings/resolve.ts";

/**
 * Reads and validates a JSON file. Returns undefined if the file does not exist.
 * @throws ServerError if the file is damaged. The message ends with `remedy`.
 */
export function readJsonFile<T>(file: string, schema: v.GenericSchema<unknown, T>, remedy: string): T | undefined {
  if (!fs.existsSync(file)) return undefined;
  const result = v.safeParse(schema, parseJson(readText(file, file)));
  if (result.success) return result.output;
  const reason = `${file} is damaged (${result.issues[0].message}): ${remedy}`;
  throw new ServerError({ code: "settings", reason });
}

/** Replaces a file atomically and durably. Its directory must exist. */
export function writeJsonFile(file: string, content: object): void {
  replaceFile(file, `${JSON.stringify(content, undefined, 2)}\n`);
}
