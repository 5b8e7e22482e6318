#!/bin/sh
# Software:  @bnb-chain/reed-solomon 1.1.4, @digitaldefiance/reed-solomon-erasure.wasm 1.0.2 (npm)
# Expected:  The first package implements the code of klauspost/reedsolomon (README), and its constructor takes the
#            numbers of data and parity shards (type declarations). The parity shards then restore a lost data shard.
# Seen:      With 4 + 2 shards, the default, the second package restores the data. With 3 + 2, 5 + 2 or 7 + 2 it
#            restores other bytes from the first package's parity, and the right bytes from its own.
# Cause:     Multiplication by 1 has a shortcut, which writes its XOR to copies of the output. The matrix for 4 + 2 has
#            no 1 in its parity rows.
# Hurts:     The parity and its checksums are wrong, which shows only when a shard has been lost.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @bnb-chain/reed-solomon@1.1.4 @digitaldefiance/reed-solomon-erasure.wasm@1.0.2

cat >try.cjs <<'END'
const { createHash } = require("node:crypto");
const { ReedSolomon } = require("@bnb-chain/reed-solomon");
const { ReedSolomonErasure } = require("@digitaldefiance/reed-solomon-erasure.wasm");

const decoder = ReedSolomonErasure.fromCurrentDirectorySync();
const shardBytes = 1000;

function survivesLoss(encoded, dataShards, data) {
  const shards = Buffer.from(encoded).fill(0, 0, shardBytes);
  const available = Array.from({ length: dataShards + 2 }, (_, index) => index > 0);
  if (decoder.reconstruct(shards, dataShards, 2, available) !== ReedSolomonErasure.RESULT_OK) process.exit(1);
  return data.equals(shards.subarray(0, data.length));
}
const seen = [4, 3, 5, 7].map((dataShards) => {
  const data = createHash("shake128", { outputLength: dataShards * shardBytes }).digest();
  const encoded = Buffer.concat(new ReedSolomon(dataShards, 2).encodeSegment(Uint8Array.from(data)));
  const control = Buffer.concat([data, Buffer.alloc(2 * shardBytes)]);
  decoder.encode(control, dataShards, 2);
  return {
    shards: `${dataShards} + 2`,
    restored: survivesLoss(encoded, dataShards, data),
    control: survivesLoss(control, dataShards, data),
  };
});
console.table(seen);
process.exit(seen.every(({ shards, restored, control }) => control && restored === (shards === "4 + 2")) ? 0 : 1);
END
node try.cjs
