/** The project for Foundry and Hardhat Ignition in `tests/solidity`, which is installed apart from the workspaces. */

import assert from "node:assert/strict";
import { cpSync, readFileSync, symlinkSync } from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { foundryProgram } from "@quorate/testkit/peers/ethereum";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import type { Hex } from "viem";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const DEADLINE_MS = 280_000;

/** Runs Foundry and Hardhat Ignition on a copy of the project. Each method resolves when its tool has succeeded. */
export class SolidityProject {
  private readonly directory: string;
  private readonly key: Hex;

  /** Copies the project, since the tools write to its directory. @param key - Signs all transactions. */
  constructor(t: TestContext, key: Hex) {
    const directory = temporaryDirectory(t);
    cpSync(path.join(ROOT, "tests/solidity"), directory, { recursive: true });
    for (const file of ["Token.sol", "token.fixture.ts"]) {
      cpSync(path.join(ROOT, "services/ethereum/src/clients", file), path.join(directory, "src", file));
    }
    symlinkSync(peerFile("solidity", "node_modules"), path.join(directory, "node_modules"));
    this.directory = directory;
    this.key = key;
  }

  /** Runs `script/Distribute.sol`. Resolves to the addresses of its tokens. */
  async forgeScript(url: string): Promise<{ readonly salted: Hex; readonly token: Hex }> {
    const flags = ["--broadcast", "--rpc-url", url, "--private-key", this.key];
    const output = await this.run(foundryProgram("solidity", "forge"), ["script", "script/Distribute.sol", ...flags]);
    const [salted, token] = Array.from(output.matchAll(/contract Token (0x\w{40})/g), ([, address]) => address as Hex);
    assert.ok(salted && token, output);
    return { salted, token };
  }

  /** Runs a command of Foundry's `cast`, and resolves to its output. */
  cast(url: string, command: string, ...args: readonly string[]): Promise<string> {
    const key = command === "send" ? ["--private-key", this.key] : [];
    return this.run(foundryProgram("solidity", "cast"), [command, "--rpc-url", url, ...key, ...args]);
  }

  /** Deploys `ignition/modules/token.js`. Resolves to the address of the token. */
  async ignite(url: string, strategy: "basic" | "create2"): Promise<Hex> {
    const flags = ["--network", "quorate", "--strategy", strategy];
    const command = ["node_modules/.bin/hardhat", "ignition", "deploy", "ignition/modules/token.js"];
    await this.run(process.execPath, [...command, ...flags], { QUORATE_URL: url, QUORATE_KEY: this.key });
    const file = path.join(this.directory, "ignition/deployments/chain-31337/deployed_addresses.json");
    return (JSON.parse(readFileSync(file, "utf8")) as Record<string, Hex>)["Tokens#Token"]!;
  }

  private async run(program: string, args: readonly string[], variables = {}): Promise<string> {
    // Point HOME at the project's copy, because the tools store their caches and telemetry consent there.
    const all = { ...variables, HOME: this.directory, CI: "true" };
    const running = new Program(program, args, all, { cwd: this.directory });
    const { status, stdout, stderr } = await running.complete("", DEADLINE_MS);
    assert.equal(status, 0, stdout + stderr);
    return stdout.trim();
  }
}
