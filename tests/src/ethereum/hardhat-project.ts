/** The ordinary Hardhat project in `tests/hardhat`, which is installed apart from the workspaces. */

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { peerFile } from "@quorate/testkit/peers/installed";
import { run } from "@quorate/testkit/programs";
import type { Abi, Hex } from "viem";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const PROJECT = path.join(ROOT, "tests/hardhat");
const DEADLINE_MS = 280_000;

/** A compiled contract. */
export interface Compiled {
  readonly abi: Abi;
  readonly bytecode: Hex;
}

export class HardhatProject {
  private readonly directory: string = mkdtempSync(path.join(tmpdir(), "quorate-hardhat-"));

  /** Copies the project, since Hardhat writes to its directory. */
  constructor(t: TestContext) {
    const { directory } = this;
    t.after(() => rmSync(directory, { recursive: true }));
    for (const part of ["package.json", "hardhat.config.js", "test"]) {
      cpSync(path.join(PROJECT, part), path.join(directory, part), { recursive: true });
    }
    const token = path.join(ROOT, "services/ethereum/src/clients/Token.sol");
    cpSync(token, path.join(directory, "contracts/Token.sol"));
    symlinkSync(peerFile("hardhat", "node_modules"), path.join(directory, "node_modules"));
  }

  async compileToken(): Promise<Compiled> {
    await this.run([], "compile");
    const file = path.join(this.directory, "artifacts/contracts/Token.sol/Token.json");
    return JSON.parse(readFileSync(file, "utf8")) as Compiled;
  }

  /** Runs the tests of the project on a node. @param settings - Variables that `hardhat.config.js` explains. */
  async test(url: string, ...settings: readonly string[]): Promise<void> {
    await this.run([`QUORATE_URL=${url}`, ...settings], "test", "--network", "quorate");
  }

  private async run(settings: readonly string[], ...command: readonly string[]): Promise<void> {
    const program = ["node", "node_modules/hardhat/internal/cli/bootstrap.js", ...command];
    const environment = ["HARDHAT_DISABLE_TELEMETRY_PROMPT=true", ...settings];
    const args = ["-C", this.directory, ...environment, ...program];
    const { status, stdout, stderr } = await run("env", args, "", DEADLINE_MS);
    assert.equal(status, 0, stdout + stderr);
  }
}
