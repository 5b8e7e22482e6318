/** The format of `java.util.Properties`, in which `zoo.cfg` and its dynamic file are written. */

import { Properties } from "properties-file/parser";

import { readFile, ZooConfigError } from "./config-error.ts";

/** Java reads these files as ISO 8859-1. */
export const ENCODING = "latin1";

/** @throws ZooConfigError */
export function parseProperties(file: string): Properties {
  const text = readFile(file).toString(ENCODING);
  try {
    return new Properties(text);
  } catch (error) {
    throw new ZooConfigError(`${file}: ${(error as Error).message}`);
  }
}

/** The last value of each key. As in ZooKeeper, both are trimmed. @throws ZooConfigError */
export function readProperties(file: string): ReadonlyMap<string, string> {
  const entries = parseProperties(file).getProperties();
  return new Map(entries.map(({ key, value }) => [trimmed(key), trimmed(value)]));
}

/** Java trims no character above the space. */
function trimmed(text: string): string {
  return text.replaceAll(/^[^!-\uffff]+|[^!-\uffff]+$/g, "");
}
