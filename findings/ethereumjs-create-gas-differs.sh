#!/bin/sh
# Software:  @ethereumjs/evm 10.1.3 and 10.2.0 (npm), with the rules of Prague
# Expected:  Two minor releases of an EVM charge the same gas for the same code. Prague has no EOF, so creation code that
#            begins with 0xEF00 hits an invalid instruction, and uses up the gas that it was given.
# Seen:      10.2.0 uses 492,688 of 500,000 gas. 10.1.3 uses 32,029, as if the creation had never begun. With 0xEF01,
#            both releases agree.
# Hurts:     Nodes of one chain compute different blocks while they run different releases, as in a rolling upgrade.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"

cat >try.mjs <<'END'
import { Common, Mainnet } from "@ethereumjs/common";
import { createEVM } from "@ethereumjs/evm";
import { hexToBytes } from "@ethereumjs/util";

const used = [];
for (const creationCode of ["ef00", "ef01"]) {
  const evm = await createEVM({ common: new Common({ chain: Mainnet, hardfork: "prague" }) });
  // Stores the two bytes in memory, and passes them to CREATE.
  const code = hexToBytes(`0x61${creationCode}60f01b600052600260006000f0`);
  used.push((await evm.runCode({ code, gasLimit: 500_000n })).executionGasUsed);
}
console.log(used.join(" and "));
END
gas() {
  mkdir "$1"
  npm install --silent --no-audit --no-fund --prefix "$1" "@ethereumjs/evm@$1" "@ethereumjs/common@$1" "@ethereumjs/util@$1"
  cp try.mjs "$1"
  node "$1/try.mjs"
}
seen="10.1.3: $(gas 10.1.3); 10.2.0: $(gas 10.2.0)"
echo "$seen"
[ "$seen" = "10.1.3: 32029 and 492688; 10.2.0: 492688 and 492688" ]
