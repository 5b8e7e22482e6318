#!/bin/sh
# Software:  ethers 6.17.0, ganache 7.9.2 (npm)
# Expected:  A request with `nonce` is sent with that nonce or rejected (comment of TransactionRequest). So a pending
#            payment that is sent again with its nonce and a higher fee is replaced, as it is with a plain Wallet.
# Seen:      A NonceManager around the wallet sends the second request with the next nonce, without an error. Both
#            transactions are mined, and the recipient receives the amount twice.
# Cause:     `sendTransaction` overwrites the nonce of each request with its own counter.
# Hurts:     Code that raises the fee of slow transactions pays once more with each attempt.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts ethers@6.17.0 ganache@7.9.2

cat >try.mjs <<'END'
import { BrowserProvider, NonceManager, parseUnits, Wallet } from "ethers";
import ganache from "ganache";

async function pay(name, wrap) {
  const node = ganache.provider({ logging: { quiet: true } });
  const provider = new BrowserProvider(node, undefined, { cacheTimeout: -1 });
  const [{ secretKey }] = Object.values(node.getInitialAccounts());
  const signer = wrap(new Wallet(secretKey, provider));
  const payment = { to: Wallet.createRandom().address, value: 100n, gasLimit: 21000, type: 0 };

  await signer.sendTransaction({ to: payment.to }); // Ganache does not replace a transaction with the nonce 0.
  await provider.send("miner_stop", []);
  const slow = await signer.sendTransaction({ ...payment, gasPrice: parseUnits("2", "gwei") });
  const fast = await signer.sendTransaction({ ...payment, gasPrice: parseUnits("4", "gwei"), nonce: slow.nonce });
  await provider.send("evm_mine", []);
  const seen = `nonces ${slow.nonce} and ${fast.nonce}, received ${await provider.getBalance(payment.to)}`;
  console.log(name, seen);
  return seen;
}

const plain = await pay("Wallet:      ", (wallet) => wallet);
const managed = await pay("NonceManager:", (wallet) => new NonceManager(wallet));
process.exit(plain === "nonces 1 and 1, received 100" && managed === "nonces 1 and 2, received 200" ? 0 : 1);
END
timeout 60 node try.mjs
