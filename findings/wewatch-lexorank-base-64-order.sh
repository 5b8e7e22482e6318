#!/bin/sh
# Software:  @wewatch/lexorank 1.0.3 (npm), keys for the order of a list
# Expected:  `between` returns a rank between two ranks, also with the configuration for base 64 in the README. So the
#            comparison method of a rank, `compareTo`, orders it between them.
# Seen:      With that configuration, the rank between the middle and the maximum is "0|jzzzzzzz:". `compareTo` orders
#            it before the middle, "0|Vzzzzzzz:". In the default base 36 the order is right, as is that of the strings.
# Cause:     `compareTo` calls `localeCompare`, which puts "j" before "V". In base 64 all capitals are smaller digits.
# Hurts:     An item that is moved to the end appears earlier in the list. A client that sorts with `compareTo` and a
#            database that sorts by bytes show different orders.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @wewatch/lexorank@1.0.3

cat >try.cjs <<'END'
const { buildLexoRank, LexoRank, NumeralSystem64 } = require("@wewatch/lexorank");

function observe(Rank) {
  const middle = Rank.middle();
  const later = middle.between(Rank.max());
  return {
    middle: `${middle}`,
    later: `${later}`,
    orderedAsStrings: `${middle}` < `${later}`,
    orderedByCompareTo: middle.compareTo(later) < 0,
  };
}
const base64 = observe(
  buildLexoRank({ NumeralSystem: NumeralSystem64, maxOrder: 8, initialMinDecimal: "1000", defaultGap: "1000" }),
);
const base36 = observe(LexoRank);
console.log({ base64, base36 });
process.exit(base64.orderedAsStrings && !base64.orderedByCompareTo && base36.orderedByCompareTo ? 0 : 1);
END
timeout 60 node try.cjs
