#!/bin/sh
# Software:  prolly-trees 1.0.4, @ipld/dag-cbor 9.2.7, multiformats 11.0.2 (npm)
# Expected:  The same entries give the same root hash, whatever the order of the writes. This is the defining property
#            of the prolly trees of Dolt and Noms, which the README names as its model.
# Seen:      For some keys, a map of 40 entries that receives that key last, through `bulk`, has a different root than
#            the map created from all 40 entries at once. The entries of both maps are equal.
# Hurts:     Replicas that compare root hashes report a difference between equal data.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund prolly-trees@1.0.4 @ipld/dag-cbor@9.2.7 multiformats@11.0.2

cat >try.mjs <<'END'
import * as codec from "@ipld/dag-cbor";
import { sha256 as hasher } from "multiformats/hashes/sha2";
import { nocache as cache } from "prolly-trees/cache";
import { create } from "prolly-trees/map";
import { bf, simpleCompare as compare } from "prolly-trees/utils";

const blocks = new Map();
const store = (block) => blocks.set(String(block.cid), block);
const get = async (cid) => blocks.get(String(cid));

async function build(list) {
  let root;
  for await (root of create({ list, get, cache, chunker: bf(4), codec, hasher, compare })) store(await root.block);
  return root;
}
const hashOf = async (root) => String(await root.address);
const entriesOf = async (root) => (await root.getAllEntries()).result.map(({ key, value }) => `${key}=${value}`).join();

const entries = Array.from({ length: 40 }, (_, value) => ({ key: `key${10 + value}`, value }));
const whole = await build(entries);
const repeatable = (await hashOf(whole)) === (await hashOf(await build(entries)));
let sameEntries = true;
const otherRoot = [];
for (const last of entries) {
  const others = await build(entries.filter((entry) => entry !== last));
  const { root, blocks: written } = await others.bulk([last]);
  written.forEach(store);
  sameEntries &&= (await entriesOf(root)) === (await entriesOf(whole));
  if ((await hashOf(root)) !== (await hashOf(whole))) otherRoot.push(last.key);
}
console.log({ repeatable, sameEntries, otherRoot });
process.exit(repeatable && sameEntries && otherRoot.length > 0 ? 0 : 1);
END
timeout 60 node try.mjs
