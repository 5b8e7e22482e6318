/**
 * Helpers that keep the EVM busy with one long, uninterruptible operation. They call the precompiled contract that
 * checks pairings on the BN254 curve (EIP-197).
 */

export const PAIRING_CONTRACT: `0x${string}` = `0x${"8".padStart(40, "0")}`;

/** The generators of G1 and G2. */
const PAIR = [
  "1",
  "2",
  "198e9393920d483a7260bfb731fb5d25f1aa493335a9e71297e485b7aef312c2",
  "1800deef121f1e76426a00665e5c4479674322d4f75edadd46debd5cd992f6ed",
  "090689d0585ff075ec9e99ad690c3395bc4b313370b38ef355acdadcd122975b",
  "12c85ea5db8c6deb4aab71808dcb408fe3d1e7690c43d37b4ce6cc0166fa7daa",
]
  .map((word) => word.padStart(64, "0"))
  .join("");

/** Builds the contract's input for `count` pairings. Each pairing takes about 10 ms and 34,000 gas. */
export function pairingInput(count: number): `0x${string}` {
  return `0x${PAIR.repeat(count)}`;
}

/** Checks pairings by `eth_call`. Resolves to the response as text. */
export async function callPairings(url: string, count: number): Promise<string> {
  const call = { to: PAIRING_CONTRACT, data: pairingInput(count) };
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_call", params: [call] });
  const headers = { "content-type": "application/json" };
  return (await fetch(url, { method: "POST", headers, body })).text();
}
