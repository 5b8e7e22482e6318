/**
 * Locates the "peers": third-party servers and clients that tests use, and that `npm run peers` installs outside the
 * system's packages.
 */

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

/**
 * The cache directory for third-party servers. Root uses /var/cache, because MySQL then runs as another user, who
 * cannot read root's home directory.
 */
const CACHE = process.getuid?.() === 0 ? "/var/cache" : path.join(os.homedir(), ".cache");

/** The directory with a folder for each installed peer. All clones of the repository share it. */
export const PEERS: string = process.env["QUORATE_PEERS_DIR"] ?? path.join(CACHE, "quorate-peers");

/** Debian's package `chromium-headless-shell`. */
export const CHROMIUM = "/usr/bin/chromium-headless-shell";

/**
 * Returns whether a third-party program is installed.
 *
 * @param peer - The program's name in `tools/peers.sh`.
 */
export function hasPeer(peer: string): boolean {
  return fs.existsSync(path.join(PEERS, peer, ".installed"));
}

/**
 * Returns the path of a file in an installed third-party program.
 *
 * @throws Error with the command that installs the program, if it is missing.
 */
export function peerFile(peer: string, file: string): string {
  if (!hasPeer(peer)) throw new Error(`${peer} is not installed: run "npm run peers -- ${peer}"`);
  return path.join(PEERS, peer, file);
}

/** The path of a program of etcd 3.5. @throws Error if it is not installed. */
export function etcdProgram(name: "etcd" | "etcdctl" | "etcdutl"): string {
  return peerFile("etcd", `usr/bin/${name}`);
}

/** Installs one of the large peers that `npm run peers` omits by default. Does nothing if it is already installed. */
export function installPeer(peer: string): void {
  const script = fileURLToPath(new URL("../../../../tools/peers.sh", import.meta.url));
  execFileSync(script, [peer], { stdio: ["ignore", "ignore", "inherit"] });
}
