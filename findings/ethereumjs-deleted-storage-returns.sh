#!/bin/sh
# Software:  @ethereumjs/statemanager 10.1.3 (npm)
# Expected:  The storage of an account is determined by its storage root, so a new account has none.
# Seen:      An account with 7 in slot 0 is deleted, and a new account is put at its address. `getStorage` returns 7, while
#            a `shallowCopy` with the same state root returns nothing. After a write to slot 1, the copy returns 7 too.
# Cause:     `MerkleStateManager` keeps the storage trie of each address in a map, and `deleteAccount` leaves it there.
# Hurts:     A test chain or simulator that resets a contract by deleting its account gets the old storage back, and with
#            the next write that storage becomes part of the state root.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @ethereumjs/statemanager@10.1.3 @ethereumjs/util@10.1.3

cat >try.mjs <<'END'
import { MerkleStateManager } from "@ethereumjs/statemanager";
import { Account, bytesToHex, createAddressFromString, setLengthLeft } from "@ethereumjs/util";

const address = createAddressFromString(`0x${"11".repeat(20)}`);
const slot = (index) => setLengthLeft(Uint8Array.of(index), 32);
const state = new MerkleStateManager();

async function show(step) {
  const read = async (from) => bytesToHex(await from.getStorage(address, slot(0)));
  const seen = { original: await read(state), copy: await read(state.shallowCopy()) };
  console.log(`slot 0 ${step}:`, seen);
  return `${Object.values(seen)}`;
}

await state.putAccount(address, new Account(1n));
await state.putStorage(address, slot(0), Uint8Array.of(7));
await state.deleteAccount(address);
await state.putAccount(address, new Account(1n));
const created = await show("of the new account");
await state.putStorage(address, slot(1), Uint8Array.of(9));
const written = await show("after a write to slot 1");
process.exit(created === "0x07,0x" && written === "0x07,0x07" ? 0 : 1);
END
timeout 60 node try.mjs
