/** The format of `java.util.Properties`, in which `zoo.cfg` and its dynamic file are written. */

import { Properties } from "properties-file/parser";

import { readFile, ZooConfigError } from "./config-error.ts";

/** Java reads these files as ISO 8859-1. */
export const ENCODING = "latin1";

/**
 * Reads and parses a properties file.
 * @throws ZooConfigError
 */
export function parseProperties(file: string): Properties {
  const text = readFile(file).toString(ENCODING);
  try {
    return new Properties(text);
  } catch (error) {
    throw new ZooConfigError(`${file}: ${(error as Error).message}`);
  }
}

/**
 * Returns the last value of each key in a file. As in ZooKeeper, keys and values are trimmed.
 * @throws ZooConfigError
 */
export function readProperties(file: string): ReadonlyMap<string, string> {
  const entries = parseProperties(file).getProperties();
  return new Map(entries.map(({ key, value }) => [trimmed(key), trimmed(value)]));
}

/** Trims like Java's `String.trim`, which removes only characters up to U+0020. */
function trimmed(text: string): string {
  return text.replaceAll(/^[^!-\uffff]+|[^!-\uffff]+$/g, "");
}
