/** Checks how many sources one pass of a new node's download needs. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { ChainDownload, type DownloadAnswer } from "@quorate/blockchain";

import { CONFIG, theTrueChain } from "./newcomer.fixture.ts";

type Source = (from: number, count: number) => DownloadAnswer;

const honest: Source = (from, count) => theTrueChain().slice(from, from + count);
const empty: Source = () => [];
const silent: Source = () => undefined;
const unready: Source = () => "unready";
const stopsHalfway: Source = (from, count) => (from === 1 ? honest(from, count) : undefined);

/** Returns the height that the node serves after asking each source once, or undefined if it has to ask again. */
function servedAfter(...sources: readonly Source[]): number | undefined {
  const { genesis, rules } = CONFIG;
  const download = new ChainDownload(CONFIG, { block: genesis, state: rules.initial(genesis) });
  const steps = download.download(Object.keys(sources), Infinity);
  let next = steps.next();
  while (next.done !== true) {
    const step = next.value;
    const source = "source" in step ? sources[Number(step.source)]! : honest;
    next = steps.next("from" in step ? source(step.from, step.count) : undefined);
  }
  return next.value === "done" ? download.height : undefined;
}

test("a source that falls silent after a full batch does not keep a new node from starting", () => {
  assert.equal(servedAfter(stopsHalfway, honest, honest), 30);
});

test("a new node does not trust one source while another may still answer", () => {
  assert.equal(servedAfter(empty, silent), undefined);
  assert.equal(servedAfter(empty, stopsHalfway), undefined);
  assert.equal(servedAfter(empty, unready, silent), undefined);
  assert.equal(servedAfter(empty, honest), 30);
});

test("more than a third of a new node's sources must answer, apart from those that are new too", () => {
  assert.equal(servedAfter(empty, empty, silent, silent, silent, silent), undefined);
  assert.equal(servedAfter(empty, empty, honest, silent, silent, silent), 30);
  assert.equal(servedAfter(unready, unready, honest), 30);
});
