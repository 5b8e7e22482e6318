#!/bin/sh
# Software:  @foundry-rs/forge 1.7.1, solc 0.8.30 (npm)
# Expected:  `forge test` exits with 1 if a test fails, however it was installed.
# Seen:      With one failing test, the program of the platform's package exits with 1. The `forge` that npm puts into
#            node_modules/.bin prints the same failure and exits with 0.
# Cause:     That script starts the program as a child process and never reads its exit status.
# Hurts:     `"test": "forge test"` in a package.json passes in CI whatever the tests do.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts @foundry-rs/forge@1.7.1 solc@0.8.30

# The compiler from npm, so that forge downloads none.
cat >solc.cjs <<'END'
#!/usr/bin/env node
if (process.argv.includes("--version")) console.log("Version: 0.8.30+commit.73712a01");
else console.log(require("solc").compile(require("node:fs").readFileSync(0, "utf8")));
END
chmod +x solc.cjs
printf '[profile.default]\nsolc = "./solc.cjs"\n' >foundry.toml
mkdir test
echo 'contract Sums { function testSum() external pure { require(1 + 1 == 3, "wrong sum"); } }' >test/Sums.t.sol

status_of() {
  status=0
  HOME=$dir timeout 200 "$1" test >output 2>&1 || status=$?
  grep -q "FAIL: wrong sum" output || status="no failed test"
  echo "$status"
}
direct=$(status_of node_modules/@foundry-rs/forge-*/bin/forge)
wrapped=$(status_of node_modules/.bin/forge)
echo "exit status after a failed test: the program $direct, node_modules/.bin/forge $wrapped"
[ "$direct" = 1 ] && [ "$wrapped" = 0 ]
