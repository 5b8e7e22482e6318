/** A copy of the project in `tests/orms`. Its packages are installed apart from the workspaces. */

import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { peerFile, PEERS } from "@quorate/testkit/peers/installed";
import { Program, type Variables } from "@quorate/testkit/programs";

const CLONE = new URL("../../../", import.meta.url);

export class OrmProject {
  private readonly directory = mkdtempSync(path.join(tmpdir(), "quorate-orms-"));

  constructor() {
    cpSync(new URL("tests/orms", CLONE), this.directory, { recursive: true });
    symlinkSync(peerFile("orms", "node_modules"), path.join(this.directory, "node_modules"));
  }

  /** Starts a program. Its imports of `quorate` resolve to this clone. */
  start(args: readonly string[], variables: Variables = {}): Program {
    const all = { ...variables, QUORATE_CLONE: CLONE.href, QUORATE_PEERS_DIR: PEERS, NODE_COMPILE_CACHE: "compiled" };
    return new Program(process.execPath, ["--import=./resolve.js", ...args], all, { cwd: this.directory });
  }

  remove(): void {
    rmSync(this.directory, { recursive: true });
  }
}
