#!/bin/sh
# Software:  web3.py 7.14.1 (conda-forge), ganache 7.9.2 (npm)
# Expected:  `LocalFilterMiddleware` provides the log filters of a node in the client (its documentation), so a filter
#            reports no log after `toBlock`.
# Seen:      The blocks 2 to 5 have one log each. The node's filter for 2 to 3 reports these two. That of the middleware
#            reports nothing at the first poll, and 2 to 5 at the second.
# Cause:     When the chain has passed `toBlock`, the generator of block numbers yields None once and then continues
#            with the latest block.
# Hurts:     Workers that divide the chain into ranges process the events of later ranges too, so these are counted
#            twice. A worker that stops at the first empty result gets none.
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
from web3.middleware import LocalFilterMiddleware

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


def poll(log_filter):
    return [[log["blockNumber"] for log in log_filter.get_new_entries()] for _ in range(2)]


local = Web3(Web3.HTTPProvider(w3.provider.endpoint_uri))
local.middleware_onion.add(LocalFilterMiddleware)
start = w3.eth.block_number
filters = [client.eth.filter({"fromBlock": start + 1, "toBlock": start + 2}) for client in (w3, local)]
for order in range(4):
    emit(order.to_bytes(32), 1)
by_node, by_middleware = map(poll, filters)
print(f"two polls of a filter for the blocks {start + 1} to {start + 2}: node {by_node}, middleware {by_middleware}")
sys.exit(0 if start == 1 and by_node == [[2, 3], []] and by_middleware == [[], [2, 3, 4, 5]] else 1)
END
timeout 60 python/bin/python try.py "$port"
