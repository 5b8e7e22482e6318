/**
 * The directory with the files of a member. As in etcd, it is `member` below `--data-dir`: scripts test it to choose
 * between a first start and a restart, and delete it to wipe a member.
 */

import fs from "node:fs";
import path from "node:path";

import { usage } from "./usage.ts";

/**
 * Data that another command has written to `dataDir` itself is used there.
 *
 * @param restoreFlags - The flags of `quorate restore` that name this member and its cluster.
 * @throws ServerError if there is data of etcd, or data in both places.
 */
export function memberDirectory(
  dataDir: string,
  restoreFlags: string,
  hasNodeData: (directory: string) => boolean,
): string {
  const member = path.join(dataDir, "member");
  const isDirect = hasNodeData(dataDir);
  if (isDirect && fs.existsSync(member) && fs.readdirSync(member).length > 0) {
    throw usage(`both ${dataDir} and ${member} have data of a member: move one of them away`);
  }
  const snap = path.join(member, "snap");
  if (fs.existsSync(snap) && hasNodeData(member)) {
    throw usage(`${member} has data of Quorate, and ${snap} is from etcd: move one of them away`);
  }
  if (fs.existsSync(snap)) {
    throw usage(
      `${member} has data of etcd: start etcd again, run etcdctl snapshot save FILE and stop it, or take the file from which this data was restored. Then, for each member, move the directory out of ${dataDir} and run: quorate restore FILE --data-dir ${member} ${restoreFlags}`,
    );
  }
  return isDirect ? dataDir : member;
}
