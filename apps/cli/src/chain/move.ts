/** `quorate chain move`: gives a chain that ran inside a cluster a data directory of its own. */

import { moveChain } from "@quorate/server";

import { keepOwner } from "../backup/commands.ts";
import { EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

export interface MoveFlags {
  readonly dataDir: string;
  readonly to: string;
}

/** @throws ServerError, StorageError, HostError */
export async function move({ dataDir, to }: MoveFlags, terminal: Terminal): Promise<ExitStatus> {
  const { name, derived, keyFile } = await moveChain(dataDir, to);
  keepOwner(dataDir);
  keepOwner(to, dataDir);
  const flags = [
    `--services ethereum --name ${name} --data-dir ${to}`,
    ...(derived.length > 0 ? [`--validators ${derived.map(({ address }) => address).join()}`] : []),
    ...(keyFile === undefined ? [] : [`--validator-key-file ${keyFile}`]),
  ];
  const keys = derived.map((validator) => `  ${validator.name} is ${validator.address}`);
  const lines = [
    `The chain of ${name} is now in ${to}, with the record of what its key has signed.`,
    "Start its node with the chain's previous settings, without --cluster, --join or other flags of a member, and with:",
    `  ${flags.join(" ")}`,
    "List the other validators in --peers as 0xVALIDATOR@HOST:PORT, with their ethereum-peer ports (--port-base + 4).",
    ...(keys.length > 0 ? ["Anybody can compute these validators' keys, so keep the chain on one machine:"] : []),
    ...keys,
    `If ${dataDir} has other services, start them as before, without ethereum in --services. The two nodes need different ports.`,
  ];
  terminal.write(`${lines.join("\n")}\n`);
  return EXIT.fine;
}
