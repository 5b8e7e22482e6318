/** Says where a node keeps its chain. Every command loads this file, so it imports nothing of Ethereum. */

import fs from "node:fs";
import path from "node:path";

/** The directory for the chain's store, within a node's data directory. */
export function chainDirectory(dataDir: string): string {
  return path.join(dataDir, "ethereum");
}

/** Whether a node's data directory has a chain's store. A development chain has none. */
export function holdsChain(dataDir: string): boolean {
  const directory = chainDirectory(dataDir);
  return fs.existsSync(directory) && fs.statSync(directory).isDirectory();
}
