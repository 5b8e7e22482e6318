#!/bin/sh
# Software:  viem 2.58.13, ganache 7.9.2 (npm)
# Expected:  The nonce manager increments the nonce for each transaction (comment of `createNonceManager`), so concurrent
#            transactions of an account have different nonces.
# Seen:      Payment A has nonce 1 and waits for its signature. Meanwhile another transaction fails in the gas estimate.
#            The next payment B also gets nonce 1, and the node then rejects A. Without the failure B gets nonce 2.
# Cause:     A failed send resets the state of the whole account. The manager then reads the count of the node, which
#            lacks the transactions that are not sent yet.
# Hurts:     With a remote signer or a hardware wallet, one call that reverts makes an unrelated payment fail.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts viem@2.58.13 ganache@7.9.2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import ganache from "ganache";
import { createNonceManager, createWalletClient, custom } from "viem";
import { privateKeyToAccount } from "viem/accounts";
import { jsonRpc } from "viem/nonce";

async function pay(withFailure) {
  const node = ganache.provider({ logging: { quiet: true } });
  const [[from, { secretKey }], [to]] = Object.entries(node.getInitialAccounts());
  await node.request({ method: "eth_sendTransaction", params: [{ from, to }] }); // The account has been used before.
  const signer = privateKeyToAccount(secretKey, { nonceManager: createNonceManager({ source: jsonRpc() }) });
  const nonces = [];
  let finishFirst;
  // The first signature takes until `finishFirst` is called.
  async function signTransaction(transaction, options) {
    if (nonces.push(transaction.nonce) === 1) await new Promise((resolve) => (finishFirst = resolve));
    return signer.signTransaction(transaction, options);
  }
  const transport = custom(node, { retryCount: 0 });
  const client = createWalletClient({ account: { ...signer, signTransaction }, transport });
  const send = (request) => client.sendTransaction(request).then(() => "sent", (error) => error.details);
  const a = send({ to, value: 1n });
  while (nonces.length < 1) await sleep(20);
  // The code of this transaction is REVERT without data.
  if (withFailure) console.log("in between:", await send({ data: "0x60006000fd" }));
  const b = send({ to, value: 2n });
  while (nonces.length < 2) await sleep(20);
  await sleep(1000);
  finishFirst();
  const results = await Promise.all([a, b]);
  console.log(`A, nonce ${nonces[0]}: ${results[0]}\nB, nonce ${nonces[1]}: ${results[1]}`);
  return `${nonces} ${results.map((result) => result === "sent")}`;
}

const [plain, failed] = [await pay(false), await pay(true)];
process.exit(plain === "1,2 true,true" && failed === "1,1 false,true" ? 0 : 1);
END
timeout 90 node try.mjs
