/**
 * Names the EVM library with which this node executes blocks. Operators install it themselves, and a release of it can
 * correct the result of a rare transaction. Nodes with different versions would then reject each other's blocks, so
 * they compare their versions before that happens.
 *
 * They stay connected all the same. An upgrade passes through different versions, and miners that were cut off from
 * each other would grow two chains.
 */

import { versionOf } from "@quorate/net/optional-packages";

const PACKAGES = ["@ethereumjs/evm", "@ethereumjs/vm"] as const;
const FORMAT = /^@ethereumjs\/evm [\w.+-]{1,32} and @ethereumjs\/vm [\w.+-]{1,32}$/;

export function evmVersion(): string {
  return PACKAGES.map((name) => `${name} ${versionOf(name) ?? "bundled"}`).join(" and ");
}

/** Whether a peer's text has the format of {@link evmVersion}, so that it is safe to log. */
export function isEvmVersion(text: string): boolean {
  return FORMAT.test(text);
}
