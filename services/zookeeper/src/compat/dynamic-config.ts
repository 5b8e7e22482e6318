/**
 * The files of a dynamic configuration, as ZooKeeper writes them. After each change of the members `zoo.cfg.dynamic.VERSION`
 * has their lines, and `zoo.cfg` names this file instead of them. So the next start requests the ensemble's configuration
 * from its present members, and the original's server can continue with the same files.
 */

import { copyFile } from "node:fs/promises";
import path from "node:path";

import { replaceFile } from "@quorate/storage";
import { escapeValue } from "properties-file/escape";

import { hasWildcards, lineOf, serversIn } from "../ensemble/configured-servers.ts";
import { ENCODING, parseProperties } from "./properties.ts";

const POINTER = "dynamicConfigFile";
/** Keys that the dynamic file replaces. */
const REPLACED = /^(server\.|group|weight|peerType|dynamicConfigFile)/;
/** The address for clients moves there, too, if the server's line has one. */
const CLIENT_PORT = /^clientPort(Address)?$/;

/**
 * Writes both files, unless the configuration lacks the server itself: if it is removed, it keeps the members that can
 * add it again.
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
  const kept = properties.nodes.flatMap((node) => {
    if (node.type !== "property") return node.rawLine;
    const hasMoved = REPLACED.test(node.key) || (own.client && CLIENT_PORT.test(node.key));
    return hasMoved ? [] : node.rawLines;
  });
  // The empty line ends a last value that would continue.
  const text = `${kept.join("\n").trimEnd()}\n\n${POINTER}=${escapeValue(dynamic, true)}\n`;
  replaceFile(file, Buffer.from(text, ENCODING));
}
