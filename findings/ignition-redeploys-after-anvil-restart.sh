#!/bin/sh
# Software:  @nomicfoundation/hardhat-ignition 3.1.8, hardhat 3.18.0, @foundry-rs/anvil 1.7.1 (npm), Node 22 (conda-forge)
# Expected:  A second `ignition deploy` of a module finds its contract on the chain and sends nothing.
# Seen:      So it is while anvil runs. After a restart with `--state`, which keeps the chain, the same command deletes the
#            deployment's folder without a question and deploys a second contract. The first one is still on the chain.
# Cause:     On the chain id 31337, Ignition compares only `instanceId` of hardhat_metadata. Each run of anvil has a new one.
# Hurts:     A team's lasting test chain: after each restart, the recorded addresses lead to new, empty contracts.
set -eu
dir=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || kill "$pid"; wait; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/node" -c conda-forge nodejs=22 >/dev/null
PATH=$dir/node/bin:$PATH
echo '{ "type": "module" }' >package.json
npm install --silent --no-audit --no-fund --ignore-scripts \
  hardhat@3.18.0 @nomicfoundation/hardhat-ignition@3.1.8 @foundry-rs/anvil@1.7.1

port=$(node -e 'const s = net.createServer().listen(0, "127.0.0.1", () => { console.log(`${s.address().port}`); s.close(); })')
cat >hardhat.config.js <<END
import ignition from "@nomicfoundation/hardhat-ignition";
export default { plugins: [ignition], networks: { anvil: { type: "http", url: "http://127.0.0.1:$port" } } };
END
mkdir -p ignition/modules
# The contract's code is the single byte 0x00, so no compiler is needed.
cat >ignition/modules/one.js <<'END'
import { buildModule } from "@nomicfoundation/hardhat-ignition/modules";
const artifact = { contractName: "One", sourceName: "One.sol", abi: [], bytecode: "0x60015ff3", linkReferences: {} };
export default buildModule("Ones", (module) => ({ one: module.contract("One", artifact) }));
END

code_at() {
  curl --silent --fail -H "Content-Type: application/json" "127.0.0.1:$port" \
    -d '{"jsonrpc":"2.0","id":1,"method":"eth_getCode","params":["'"$1"'","latest"]}' | grep -o '0x[0-9a-f]*'
}
start() {
  node_modules/@foundry-rs/anvil-*/bin/anvil --silent --port "$port" --state state.json &
  pid=$!
  for _ in $(seq 60); do code_at "0x$(printf %040d 0)" >/dev/null && break || sleep 1; done
}
deploy() {
  HOME=$dir CI=true timeout 200 node_modules/.bin/hardhat ignition deploy ignition/modules/one.js --network anvil >&2
  grep -o '0x[0-9a-fA-F]*' ignition/deployments/chain-31337/deployed_addresses.json
}

start
first=$(deploy)
again=$(deploy)
kill "$pid"
wait "$pid" || true
start
restarted=$(deploy)
echo "first $first, again $again, after the restart $restarted; code of the first: $(code_at "$first")"
[ "$first" = "$again" ] && [ "$first" != "$restarted" ] && [ "$(code_at "$first")" = 0x00 ]
