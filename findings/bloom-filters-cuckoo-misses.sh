#!/bin/sh
# Software:  bloom-filters 3.0.4 (npm)
# Expected:  A cuckoo filter may report an element that was not added, never the reverse: if `has` returns false, the
#            element is certainly absent (README, and the paper by Fan et al. that it names).
# Seen:      `CuckooFilter.create(1000, 0.01)` takes 1000 elements, each `add` returns true, and about 300 of them are
#            reported as missing. With four times the space none is.
# Cause:     When a bucket is full, an element is moved to its other bucket. The place of that is computed by XOR,
#            absolute value and remainder, which often leads to a bucket in which `has` does not look.
# Hurts:     A cache, an index or a peer says "definitely not there" for a third of what it has, and data is fetched,
#            sent or created again.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund bloom-filters@3.0.4

cat >try.cjs <<'END'
const { BloomFilter, CuckooFilter } = require("bloom-filters");

const elements = Array.from({ length: 1000 }, (_, i) => `element ${i}`);
const fill = (filter) => {
  const refused = elements.filter((element) => filter.add(element) === false).length;
  return { refused, missing: elements.filter((element) => !filter.has(element)).length };
};
const seen = {
  "CuckooFilter.create(1000, 0.01)": fill(CuckooFilter.create(1000, 0.01)),
  "new CuckooFilter(1024, 2, 4)": fill(new CuckooFilter(1024, 2, 4)),
  "BloomFilter.create(1000, 0.01)": fill(BloomFilter.create(1000, 0.01)),
};
console.table(seen);
const [created, spacious, bloom] = Object.values(seen);
process.exit(created.refused === 0 && created.missing > 100 && spacious.missing + bloom.missing === 0 ? 0 : 1);
END
node try.cjs
