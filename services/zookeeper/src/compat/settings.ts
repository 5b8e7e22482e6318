/** Collects the keys and values from `zoo.cfg`, its dynamic file and the JVM options. */

import { ZooConfigError } from "./config-error.ts";
import { readProperties } from "./properties.ts";

/** Matches the properties that are passed to the JVM without the `zookeeper.` prefix. */
const UNPREFIXED =
  /^(jute\.maxbuffer$|readonlymode\.|znode\.container\.|java\.|(learner|leader)\.(closeSocketAsync|asyncSending))/;
/** Matches the keys that ZooKeeper reads only from its files, never from JVM options. */
const FILE_ONLY_KEYS =
  /^(data(Log)?Dir$|(secureC|c)lientPort|tickTime$|maxClientCnxns$|m(in|ax)SessionTimeout$|localSessions|standaloneEnabled$|reconfigEnabled$|dynamicConfigFile$|server\.|group|weight|sslQuorum|quorum\.auth\.|quorumListenOnAllIPs$|metricsProvider\.)/;
const DYNAMIC_FILE_KEYS = /^(server\.|group|weight)/;

/**
 * The entries of a ZooKeeper configuration. The class records which keys have been read, so that unused keys can be
 * reported. It also collects notes to show the operator at startup.
 */
export class Settings {
  readonly notes: string[] = [];
  private readonly file: string;
  private readonly entries: ReadonlyMap<string, string>;
  private readonly used = new Set<string>();

  constructor(file: string, entries: ReadonlyMap<string, string>) {
    this.file = file;
    this.entries = entries;
  }

  get unused(): readonly string[] {
    return [...this.entries.keys()].filter((key) => !this.used.has(key));
  }

  note(text: string): void {
    this.notes.push(text);
  }

  has(key: string): boolean {
    return this.entries.has(key);
  }

  text(key: string, otherwise: string = ""): string {
    this.used.add(key);
    return this.entries.get(key) ?? otherwise;
  }

  /** Returns a key's comma-separated items, or undefined if there are none. */
  list(key: string): readonly string[] | undefined {
    return this.text(key).match(/[^,\s]+/g) ?? undefined;
  }

  /**
   * Reads a boolean. As in Java, the value is case-insensitive.
   * @throws ZooConfigError
   */
  isTrue(key: string, otherwise: boolean = false): boolean {
    const text = this.text(key) || `${otherwise}`;
    if (/^(true|false)$/i.test(text)) return text.toLowerCase() === "true";
    throw new ZooConfigError(`${this.file}: ${key} must be true or false, not "${text}"`);
  }

  /**
   * Reads a decimal or hexadecimal integer.
   * @throws ZooConfigError
   */
  number(key: string, otherwise: number): number {
    const text = this.text(key, `${otherwise}`);
    if (/^([-+]?\d+|0x[\da-f]+)$/i.test(text)) return Number(text);
    throw new ZooConfigError(`${this.file}: ${key} must be a whole number, not "${text}"`);
  }

  /**
   * Reads an integer, or returns undefined if the key is missing.
   * @throws ZooConfigError
   */
  optionalNumber(key: string): number | undefined {
    return this.has(key) ? this.number(key, 0) : undefined;
  }

  /** Returns the entries whose keys match, and marks them as read. */
  matching(keys: RegExp): readonly [string, string][] {
    const found = [...this.entries].filter(([key]) => keys.test(key));
    for (const [key] of found) this.used.add(key);
    return found;
  }
}

/**
 * Reads `zoo.cfg`, its dynamic file and the JVM options. As in ZooKeeper, the file takes precedence over options. An
 * option that is not a ZooKeeper property keeps its full name as its key.
 * @throws ZooConfigError
 */
export function readSettings(file: string, options: readonly string[]): Settings {
  const entries = new Map([...options.map(entryOf), ...readProperties(file)]);
  const dynamicFile = entries.get("dynamicConfigFile");
  entries.delete("dynamicConfigFile");
  if (dynamicFile === undefined) return new Settings(file, entries);
  const replaced = [...entries.keys()].filter((key) => DYNAMIC_FILE_KEYS.test(key));
  for (const key of replaced) entries.delete(key);
  for (const [key, value] of readProperties(dynamicFile)) {
    if (DYNAMIC_FILE_KEYS.test(key)) entries.set(key, value);
    else throw new ZooConfigError(`${dynamicFile}: move ${key} to ${file}`);
  }
  const settings = new Settings(file, entries);
  if (replaced.length > 0) settings.note(`${replaced.join(", ")}: replaced by ${dynamicFile}`);
  return settings;
}

function entryOf(option: string): readonly [key: string, value: string] {
  const [name = "", ...rest] = option.split("=");
  const [, prefix, key = ""] = /^-D(zookeeper\.)?(.*)/.exec(name) ?? [];
  const isProperty = prefix === undefined ? UNPREFIXED.test(key) : !FILE_ONLY_KEYS.test(key);
  return [isProperty ? key : name, rest.join("=")];
}
