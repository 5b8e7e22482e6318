/**
 * Writes the files of a dynamic configuration as ZooKeeper does. After each membership change,
 * `zoo.cfg.dynamic.VERSION` has the members' lines, and `zoo.cfg` points to that file instead of listing them. So at
 * its next start the server asks the current members for the ensemble's configuration, and Apache ZooKeeper can
 * continue with the same files.
 */

import { copyFile } from "node:fs/promises";
import path from "node:path";

import { replaceFile } from "@quorate/storage";
import { escapeValue } from "properties-file/escape";

import { hasWildcards, lineOf, serversIn } from "../ensemble/configured-servers.ts";
import { ENCODING, parseProperties } from "./properties.ts";

const POINTER = "dynamicConfigFile";
/** The keys that are removed from `zoo.cfg` when the dynamic configuration file is written. */
const REPLACED = /^(server\.|group|weight|peerType|dynamicConfigFile)/;
/**
 * The keys of the client address. They are also removed from `zoo.cfg` if this server's `server.N` line includes a
 * client address.
 */
const CLIENT_PORT = /^clientPort(Address)?$/;

/**
 * Writes the dynamic configuration file and updates `zoo.cfg`. Nothing is written if this server has been removed from
 * the ensemble. It keeps its old files, so that it still knows which members to ask if it is to join again.
 * @param file - The `zoo.cfg`. At the first change, a copy of it remains in `zoo.cfg.bak`.
 * @param id - The number of this server.
 * @param config - The data of `/zookeeper/config`.
 */
export async function writeDynamicConfig(file: string, id: number, config: string): Promise<void> {
  const servers = serversIn(config);
  const own = servers.find((server) => server.id === id);
  const version = /^version=([0-9a-f]+)$/m.exec(config)?.[1];
  if (own === undefined || version === undefined || hasWildcards(servers)) return;
  const dynamic = `${path.resolve(file)}.dynamic.${version}`;
  const properties = parseProperties(file);
  const pointer = properties.getEffectiveProperty(POINTER);
  if (pointer?.value === dynamic) return;
  replaceFile(dynamic, servers.map(lineOf).toSorted().join("\n"));
  if (pointer === undefined) await copyFile(file, `${file}.bak`);
  // Copy the other lines as they are written. ZooKeeper 3.8.0 writes their values back without escapes, so that a path
  // or a password with a backslash is wrong at the next start.
  const kept = properties.nodes.flatMap((node) => {
    if (node.type !== "property") return node.rawLine;
    const hasMoved = REPLACED.test(node.key) || (own.client && CLIENT_PORT.test(node.key));
    return hasMoved ? [] : node.rawLines;
  });
  // Add an empty line first. Otherwise a trailing backslash in the file's last value would make our new line a
  // continuation of it.
  const text = `${kept.join("\n").trimEnd()}\n\n${POINTER}=${escapeValue(dynamic, true)}\n`;
  replaceFile(file, Buffer.from(text, ENCODING));
}
