import assert from "node:assert/strict";
import { test } from "node:test";

import { JsonRpcProvider, verifyMessage, verifyTypedData } from "ethers";

import { alice, call, startNode } from "../clients/node.fixture.ts";

const domain = { name: "Mail", version: "1", chainId: 31_337, verifyingContract: alice.address };
const types = {
  Person: [
    { name: "name", type: "string" },
    { name: "wallets", type: "address[]" },
  ],
  Mail: [
    { name: "from", type: "Person" },
    { name: "to", type: "Person[]" },
    { name: "contents", type: "bytes" },
    { name: "tag", type: "bytes4" },
    { name: "amount", type: "int64" },
    { name: "isUrgent", type: "bool" },
  ],
};
const person = { name: "Zoë", wallets: [alice.address] };
const message = {
  from: person,
  to: [person, { name: "", wallets: [] }],
  contents: "0x1234",
  tag: "0xdeadbeef",
  amount: -5,
  isUrgent: true,
};

test("signatures of messages and structured data are those that ethers expects", async (t) => {
  const { url } = await startNode(t);
  const provider = new JsonRpcProvider(url);
  t.after(() => provider.destroy());
  const signer = await provider.getSigner(0);
  const typed = await signer.signTypedData(domain, types, message);
  assert.equal(verifyTypedData(domain, types, message, typed), alice.address);
  const extended = { ...message, from: { ...person, age: 7 }, note: "not signed" };
  const data = { domain, types, primaryType: "Mail", message: extended };
  assert.equal((await call(url, "eth_signTypedData_v4", alice.address, data)).result, typed);
  assert.equal(verifyMessage("hello", await signer.signMessage("hello")), alice.address);
});

test("structured data without its types is refused", async (t) => {
  const { url } = await startNode(t);
  for (const data of ["{", {}, { types: {}, primaryType: "Mail", message: {} }]) {
    const { error } = await call(url, "eth_signTypedData_v4", alice.address, data);
    assert.equal(error?.code, -32_602);
  }
});
