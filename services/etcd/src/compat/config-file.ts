/** etcd's configuration file, in YAML or JSON. */

import { readTextFile } from "@quorate/net/text-file";
import { parse } from "yaml";

import { usage } from "./usage.ts";

/** For each section of the file, the prefix that its settings have when they are given as flags. */
const SECTIONS: Readonly<Record<string, string>> = {
  "client-transport-security": "",
  "peer-transport-security": "peer-",
  "discovery-config": "discovery-",
  "socket-options": "socket-",
};

/** Settings in which a number stands for nanoseconds. */
const DURATION = /^grpc-keepalive-|watch-progress-notify-interval$/;

/**
 * The flag for a setting in the file is usually named by the section's prefix plus the setting's name. This table lists
 * the flags that are named differently.
 */
const FLAGS: Readonly<Record<string, string>> = {
  "allowed-cn": "client-cert-allowed-cn",
  "allowed-hostname": "client-cert-allowed-hostname",
  "peer-allowed-cn": "peer-cert-allowed-cn",
  "peer-allowed-hostname": "peer-cert-allowed-hostname",
};

/**
 * Reads a configuration file, and returns its non-empty settings as pairs of a flag name and a value.
 * @throws ServerError if the file is not a mapping in YAML.
 */
export function readConfigFile(file: string): readonly (readonly [string, string])[] {
  const settings = Object.entries(mappingIn(file)).flatMap(([name, value]) => {
    const prefix = SECTIONS[name];
    if (prefix === undefined || !isMapping(value)) return [[name, value] as const];
    return Object.entries(value).map(([inner, given]) => [prefix + inner, given] as const);
  });
  return settings
    .map(([name, value]) => [FLAGS[name] ?? name, textOf(name, value)] as const)
    .filter(([, text]) => text !== "");
}

function mappingIn(file: string): Readonly<Record<string, unknown>> {
  const text = readTextFile(file);
  let content: unknown;
  try {
    // These options match etcd's parser: `yes` means true, and the last of two equal keys wins.
    content = parse(text, { version: "1.1", uniqueKeys: false }) ?? {};
  } catch (error) {
    // Report only the start of the parser's message, because the rest quotes the file, which may contain secrets.
    const [reason] = (error as Error).message.split(":\n");
    throw usage(`${file}: ${reason}`);
  }
  if (isMapping(content)) return content;
  throw usage(`${file} must contain settings as NAME: VALUE`);
}

function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function textOf(name: string, value: unknown): string {
  if (value === null) return "";
  if (typeof value === "string") return value;
  if (Array.isArray(value)) return value.join(",");
  const isDuration = typeof value === "number" && DURATION.test(name);
  return isDuration ? `${value}ns` : JSON.stringify(value);
}
