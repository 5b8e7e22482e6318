#!/bin/sh
# Software:  web3.py 7.14.1 (conda-forge), ganache 7.9.2 (npm)
# Expected:  `get_logs` of an event filters by indexed arguments at the node and by the others in the library (its
#            docstring), as a stateless alternative to `create_filter`.
# Seen:      For order 7 and amount 100, `create_filter` returns the one such event. `get_logs` also returns the event
#            of order 7 with amount 1.
# Cause:     The library keeps a log if any one argument matches. The indexed argument always does, so the other has no
#            effect.
# Hurts:     A query for the events with a certain key and value returns those with any value, and counts and sums over
#            the result are too high.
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
    {"name": "order", "type": "uint256", "indexed": True},
    {"name": "amount", "type": "uint256", "indexed": False},
]
abi = [{"type": "event", "name": "Paid", "anonymous": False, "inputs": inputs}]
paid = w3.eth.contract(address, abi=abi).events.Paid


def emit(topic, amount):
    data = Web3.keccak(text="Paid(uint256,uint256)") + topic + amount.to_bytes(32)
    w3.eth.send_transaction({"from": w3.eth.accounts[0], "to": address, "data": data})


def amounts(events):
    return [event["args"]["amount"] for event in events]


for order, amount in [(7, 1), (7, 100), (8, 100)]:
    emit(order.to_bytes(32), amount)
wanted = {"order": 7, "amount": 100}
by_filter = amounts(paid.create_filter(argument_filters=wanted, from_block=0).get_all_entries())
by_logs = amounts(paid.get_logs(argument_filters=wanted, from_block=0))
print(f"amounts of the events that match {wanted}: by create_filter {by_filter}, by get_logs {by_logs}")
sys.exit(0 if by_filter == [100] and by_logs == [1, 100] else 1)
END
timeout 60 python/bin/python try.py "$port"
