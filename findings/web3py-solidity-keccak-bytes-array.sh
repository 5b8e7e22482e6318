#!/bin/sh
# Software:  web3.py 7.14.1 (conda-forge)
# Expected:  `solidity_keccak` hashes as Solidity does (its docstring). `abi.encodePacked` pads each element of an array
#            to 32 bytes (ABI specification, packed mode).
# Seen:      Elements of a uint32[] are padded, those of a bytes4[] are not.
# Hurts:     A hash over a list of function selectors or other short byte strings differs from the one that the contract
#            computes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/python" -c conda-forge python=3.13 web3=7.14.1 >/dev/null

cat >try.py <<'END'
import sys
from web3 import Web3

same = []
for kind, values in [("uint32", [1, 2]), ("bytes32", [b"a" * 32, b"b" * 32]), ("bytes4", [b"abcd", b"efgh"])]:
    padded = b"".join(Web3().codec.encode([kind], [value]) for value in values)
    same.append(Web3.solidity_keccak([f"{kind}[]"], [values]) == Web3.keccak(padded))
    print(f"{kind}[]: the hash is that of the padded elements: {same[-1]}")
unpadded = Web3.solidity_keccak(["bytes4[]"], [[b"abcd", b"efgh"]]) == Web3.keccak(b"abcdefgh")
print("bytes4[]: the hash is that of the elements without padding:", unpadded)
sys.exit(0 if same == [True, True, False] and unpadded else 1)
END
timeout 60 python/bin/python try.py
