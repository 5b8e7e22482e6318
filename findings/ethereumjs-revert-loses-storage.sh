#!/bin/sh
# Software:  @ethereumjs/statemanager 10.1.3 (npm)
# Expected:  `revert` discards all changes since the last `checkpoint`, and caches do not change results.
# Seen:      A slot is set to 7. Then come `checkpoint`, `clearStorage` and `revert`. Without caches the slot is 7 again.
#            With `Caches` it is empty, and the state root is not that of a state with the slot.
# Cause:     `clearStorage` drops the account's entries from the storage cache without recording them for a revert. Writes
#            that were not flushed yet exist only there.
# Hurts:     A simulator that overrides the storage of a contract for one call and then reverts loses earlier writes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @ethereumjs/statemanager@10.1.3 @ethereumjs/util@10.1.3

cat >try.mjs <<'END'
import { Caches, MerkleStateManager } from "@ethereumjs/statemanager";
import { Account, bytesToHex, createAddressFromString } from "@ethereumjs/util";

const address = createAddressFromString(`0x${"11".repeat(20)}`);
const slot = new Uint8Array(32);

async function run(cached, cleared) {
  const state = new MerkleStateManager(cached ? { caches: new Caches() } : {});
  await state.putAccount(address, new Account(1n));
  await state.putStorage(address, slot, Uint8Array.of(7));
  await state.checkpoint();
  if (cleared) await state.clearStorage(address);
  await state.revert();
  const seen = { slot: bytesToHex(await state.getStorage(address, slot)), root: bytesToHex(await state.getStateRoot()) };
  console.log(JSON.stringify({ cached, cleared, ...seen }));
  return seen;
}

const [control, plain, cached] = [await run(true, false), await run(false, true), await run(true, true)];
const restored = plain.slot === "0x07" && plain.root === control.root;
process.exit(restored && cached.slot === "0x" && cached.root !== control.root ? 0 : 1);
END
timeout 60 node try.mjs
