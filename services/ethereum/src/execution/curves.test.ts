import assert from "node:assert/strict";
import { test } from "node:test";

import { MCLBLS, RustBN254 } from "@ethereumjs/evm";
import { bytesToUnprefixedHex, createAddressFromString, KECCAK256_RLP } from "@ethereumjs/util";
import { createVM, type VM } from "@ethereumjs/vm";
import { bls12_381 } from "@noble/curves/bls12-381.js";
import { bn254 } from "@noble/curves/bn254.js";

import { rules } from "../execution-client.fixture.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { TrieNodes } from "../storage/trie-nodes.ts";
import { Machine } from "./machine.ts";

const words = (bytes: number, ...all: readonly bigint[]) =>
  all.map((n) => n.toString(16).padStart(2 * bytes, "0")).join("");
const [G1, G2, Q] = [bls12_381.G1.Point.BASE, bls12_381.G2.Point.BASE, bn254.G2.Point.BASE];
const BLS_G2 = words(64, G2.x.c0, G2.x.c1, G2.y.c0, G2.y.c1);
const BN_G2 = words(32, Q.x.c1, Q.x.c0, Q.y.c1, Q.y.c0);
const TERM = words(64, G1.x, G1.y) + words(32, 5n);

function machineRun<T>(work: (vm: VM) => Promise<T>): Promise<T> {
  const machine = new Machine({ rules, nodes: new TrieNodes(new MemoryStore()), ancestorOf: async () => undefined });
  return machine.run({ hash: "0x", stateRoot: KECCAK256_RLP }, work);
}

async function call({ evm }: VM, address: number, input: string) {
  const to = createAddressFromString(`0x${words(20, BigInt(address))}`);
  const { execResult } = await evm.runCall({ to, data: Buffer.from(input, "hex"), gasLimit: 1_000_000n });
  const { exceptionError, executionGasUsed, returnValue } = execResult;
  return [exceptionError === undefined, executionGasUsed, bytesToUnprefixedHex(returnValue)];
}

test("WebAssembly gives the results of the library's JavaScript, also for points that are not valid", async () => {
  const [p, q] = [bls12_381.fields.Fp.ORDER, bn254.fields.Fp.ORDER];
  // The generator, infinity, a point off the curve and a coordinate beyond the field. (0, 2) is outside BLS's subgroup.
  const bls = [
    [G1.x, G1.y],
    [0n, 0n],
    [1n, 1n],
    [G1.x + p, G1.y],
    [0n, 2n],
  ].map((point) => words(64, ...point));
  const bn = [
    [1n, 2n],
    [0n, 0n],
    [1n, 1n],
    [1n + q, 2n],
  ].map((point) => words(32, ...point));
  const calls: (readonly [number, string])[] = [
    ...bn.flatMap(
      (point) =>
        [
          [6, point + bn[0]],
          [7, point + words(32, q)],
          [8, point + BN_G2],
        ] as const,
    ),
    ...bls.flatMap(
      (point) =>
        [
          [11, point + bls[0]],
          [12, point + words(32, 7n)],
          [15, point + BLS_G2],
        ] as const,
    ),
    [8, ""],
    [8, bn[0] + words(32, 1n, 1n, 1n, 1n)],
    [13, BLS_G2 + BLS_G2],
    [14, BLS_G2 + words(32, 7n)],
    [16, words(64, 3n)],
    [17, words(64, 3n, p)],
  ];
  const library = await createVM({ common: rules });
  await machineRun(async (vm) => {
    for (const [address, input] of calls) {
      assert.deepEqual(await call(vm, address, input), await call(library, address, input), `${address}: ${input}`);
    }
  });
});

test("only short inputs reach WebAssembly", async (t) => {
  const [sum, pairing] = [t.mock.method(MCLBLS.prototype, "msmG1"), t.mock.method(RustBN254.prototype, "pairing")];
  await machineRun(async (vm) => {
    for (const terms of [25, 26]) assert.equal((await call(vm, 12, TERM.repeat(terms)))[0], true);
    await call(vm, 8, "");
  });
  assert.deepEqual([sum.mock.callCount(), pairing.mock.callCount()], [1, 1]);
});
