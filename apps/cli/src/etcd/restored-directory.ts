/**
 * Converts the directory written by `etcdutl snapshot restore` to our format, so that existing restore procedures work
 * unchanged.
 */

import fs from "node:fs";
import path from "node:path";

import { restoredMember, type Translation } from "@quorate/etcd/compat";
import { restore } from "@quorate/server";
import { syncDirectorySync } from "@quorate/storage";

import { progressOn } from "../terminal/progress.ts";
import type { Terminal } from "../terminal/terminal.ts";

const RESTORED_LOG = "0000000000000000-0000000000000000.wal";

/**
 * Converts the data directory if `etcdutl` wrote it, and otherwise does nothing. An interrupted conversion is repeated
 * or completed.
 * @throws as {@link restore}.
 */
export async function convertRestored(
  { root, logDir }: Translation,
  clusterToken: string,
  terminal: Terminal,
): Promise<void> {
  const member = path.join(root, "member");
  const [converted, original] = [`${member}.converted`, `${member}.original`];
  const remove = (directory: string): void => fs.rmSync(directory, { recursive: true, force: true });
  const move = (from: string, to: string): void => {
    fs.renameSync(from, to);
    syncDirectorySync(root);
  };
  const restored = restoredMember(member, logDir);
  if (restored !== undefined) {
    for (const directory of [converted, original]) remove(directory);
    // The import recognises a restored database by the write-ahead log in `member/wal`. If `etcdutl --wal-dir` has put
    // the log elsewhere, link to it from there.
    const wal = path.join(member, "wal");
    if (logDir !== undefined && !fs.existsSync(wal)) {
      remove(wal);
      // On Windows, a junction needs no administrator, unlike a symbolic link.
      fs.symlinkSync(path.resolve(logDir), wal, "junction");
    }
    const progress = progressOn(terminal);
    // etcdutl has decided at which revision the store continues, and a move from etcd must keep it.
    await restore({ ...restored, dataDir: converted, clusterToken, reuseTokens: true, progress });
    move(member, original);
    terminal.warn(`quorate: converted the snapshot that was restored in ${member}`);
  }
  if (!fs.existsSync(original)) return;
  if (fs.existsSync(converted)) move(converted, member);
  // Delete the write-ahead log that etcdutl wrote, because etcdutl refuses to restore again while it is in --wal-dir.
  // The path goes through the link that was created above. If there is no link, a file of that name in --wal-dir
  // belongs to the old etcd, and must stay for a rollback.
  remove(path.join(original, "wal", RESTORED_LOG));
  remove(original);
}
