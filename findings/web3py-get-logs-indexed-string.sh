#!/bin/sh
# Software:  web3.py 7.14.1 (conda-forge), ganache 7.9.2 (npm)
# Expected:  `get_logs` of an event has the node filter by indexed arguments (its docstring). The topic of an indexed
#            string is the hash of the text (ABI specification of Solidity).
# Seen:      `create_filter` finds the event with the given text. `get_logs` with the same filter finds none.
# Cause:     `get_logs` sends the ABI encoding of the text as the topic, 96 bytes, instead of its hash.
# Hurts:     Events cannot be found by an indexed name or key. With a node that does not check the length of a topic, as
#            ganache, the result is empty without an error.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts ganache@7.9.2
micromamba create -q -y -p "$dir/python" -c conda-forge python=3.13 web3=7.14.1 >/dev/null
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
node node_modules/.bin/ganache --server.host 127.0.0.1 --server.port "$port" >server.log 2>&1 &
server=$!
for _ in $(seq 60); do grep -q Listening server.log && break; sleep 0.5; done

cat >try.py <<'END'
import sys
from web3 import Web3

w3 = Web3(Web3.HTTPProvider(f"http://127.0.0.1:{sys.argv[1]}"))
address = "0x" + "11" * 20
# The contract executes LOG2: the first two words of its call data are the topics, the third is the data.
w3.provider.make_request("evm_setAccountCode", [address, "0x60403560005260203560003560206000a2"])
inputs = [
    {"name": "customer", "type": "string", "indexed": True},
    {"name": "amount", "type": "uint256", "indexed": False},
]
abi = [{"type": "event", "name": "Paid", "anonymous": False, "inputs": inputs}]
paid = w3.eth.contract(address, abi=abi).events.Paid


def emit(topic, amount):
    data = Web3.keccak(text="Paid(string,uint256)") + topic + amount.to_bytes(32)
    w3.eth.send_transaction({"from": w3.eth.accounts[0], "to": address, "data": data})


emit(Web3.keccak(text="north"), 5)
wanted = {"customer": "north"}
seen = [
    len(paid.get_logs(from_block=0)),
    len(paid.create_filter(argument_filters=wanted, from_block=0).get_all_entries()),
    len(paid.get_logs(argument_filters=wanted, from_block=0)),
]
print("events by get_logs without a filter, by create_filter and by get_logs with the filter:", seen)
sys.exit(0 if seen == [1, 1, 0] else 1)
END
timeout 60 python/bin/python try.py "$port"
