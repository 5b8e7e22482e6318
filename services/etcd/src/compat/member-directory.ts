/**
 * Locates the directory with a member's files. As in etcd, it is `member` below `--data-dir`, because scripts test for
 * that directory to tell a first start from a restart, and delete it to wipe a member.
 */

import fs from "node:fs";
import path from "node:path";

import type { Member } from "@quorate/service";

import { readRestoredDirectory } from "../snapshot/restored-directory.ts";
import { nodeName, urlIn } from "./urls.ts";
import { usage } from "./usage.ts";

/**
 * Returns the member's directory. If another command has written a node's data directly to `dataDir`, that directory is
 * used instead of `member`.
 * @param restoreFlags - The flags of `quorate restore` that name this member and its cluster.
 * @throws ServerError if the directory holds etcd's own data, or if both directories hold data.
 */
export function memberDirectory(
  dataDir: string,
  logDir: string | undefined,
  restoreFlags: string,
  hasNodeData: (directory: string) => boolean,
): string {
  const member = path.join(dataDir, "member");
  const isDirect = hasNodeData(dataDir);
  if (isDirect && fs.existsSync(member) && fs.readdirSync(member).length > 0) {
    throw usage(`both ${dataDir} and ${member} contain a member's data: move one of them away`);
  }
  const snap = path.join(member, "snap");
  if (fs.existsSync(snap) && hasNodeData(member)) {
    throw usage(`${member} has data of Quorate, and ${snap} is from etcd: move one of them away`);
  }
  if (fs.existsSync(snap) && restoredMember(member, logDir) === undefined) {
    throw usage(
      `${member} has data of etcd: start etcd again, run etcdctl snapshot save FILE and stop it. Then, for each member, move the directory out of ${dataDir} and run: quorate restore FILE --data-dir ${member} ${restoreFlags}`,
    );
  }
  return isDirect ? dataDir : member;
}

/**
 * Reads a directory that `etcdutl snapshot restore` has prepared, and returns the member that it describes. Returns
 * undefined for any other directory. As in etcd, the member's name and the founding members are those that were given
 * to etcdutl, not those given at startup.
 */
export function restoredMember(
  directory: string,
  logDir: string | undefined,
): { readonly file: string; readonly name: string; readonly founders: readonly Member[] } | undefined {
  const restored = readRestoredDirectory(directory, logDir);
  if (restored === undefined) return undefined;
  const founders = restored.founders.map(({ name, peerUrl }) => {
    const { host, port } = urlIn("initial-cluster", peerUrl);
    return { name: nodeName(name), host, port };
  });
  return { file: restored.database, name: nodeName(restored.self.name), founders };
}
