#!/bin/sh
# Software:  @ethereumjs/statemanager 10.1.3 (npm)
# Expected:  `revert` discards all changes since the last `checkpoint`, and caches do not change results.
# Seen:      A slot holds 7. After `checkpoint` it is set to 9, and `getStateRoot` is called. After `revert` the state root
#            is the old one, but with `Caches` the slot still reads 9. Without caches or without that call it reads 7.
# Cause:     `getStateRoot` flushes the caches, and a flush discards the records that `revert` needs to restore them.
# Hurts:     A node that executes a block on trial, computes its state root and reverts it executes later transactions
#            on values that are not in its state.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @ethereumjs/statemanager@10.1.3 @ethereumjs/util@10.1.3

cat >try.mjs <<'END'
import { Caches, MerkleStateManager } from "@ethereumjs/statemanager";
import { Account, bytesToHex, createAddressFromString, equalsBytes } from "@ethereumjs/util";

const address = createAddressFromString(`0x${"11".repeat(20)}`);
const slot = new Uint8Array(32);

async function run(cached, computesRoot) {
  const state = new MerkleStateManager(cached ? { caches: new Caches() } : {});
  await state.putAccount(address, new Account(1n));
  await state.putStorage(address, slot, Uint8Array.of(7));
  const root = await state.getStateRoot();
  await state.checkpoint();
  await state.putStorage(address, slot, Uint8Array.of(9));
  if (computesRoot) await state.getStateRoot();
  await state.revert();
  const seen = { slot: bytesToHex(await state.getStorage(address, slot)), oldRoot: equalsBytes(root, await state.getStateRoot()) };
  console.log({ cached, computesRoot, ...seen });
  return Object.values(seen);
}

const seen = [await run(false, true), await run(true, false), await run(true, true)];
process.exit(seen.join(" | ") === "0x07,true | 0x07,true | 0x09,true" ? 0 : 1);
END
timeout 60 node try.mjs
