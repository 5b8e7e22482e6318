/**
 * Measures the memory and the restart time of a node that stores 20,000 documents of 20 kB, none of which a client has
 * open. Only anonymous memory counts, not mapped files. The restart follows a kill -9, and ends when the node serves a
 * document.
 *
 *     npm run bench -w bench -- idle-documents --beside ../earlier
 *
 * `QUORATE_BENCH_DOCUMENTS` is the number of documents.
 */

import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

import { bytes, encode } from "@quorate/kernel";
import { commandIn } from "@quorate/testkit/node-process";
import * as Y from "yjs";

import { OTHER_CHECKOUT } from "../beside.ts";
import { cpuSeconds, HOST, launchNodes } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { WebSocketClient } from "./websocket.ts";

const COUNT = Number(process.env["QUORATE_BENCH_DOCUMENTS"] ?? 20_000);
const PARAGRAPHS = 20;
const AT_ONCE = 50;
/** After the node has closed all documents, we wait this long for a checkpoint and a garbage collection. */
const SETTLE_MS = 30_000;
/**
 * A closed document takes less memory than this many bytes, and an open one takes more. The node's total therefore
 * tells when it has closed its documents.
 */
const CLOSED_BYTES = 1000;
/** Two y-protocols messages: a SyncStep1 that requests the whole document, and the header of an update. */
const ASK = Buffer.of(0, 0, 1, 0);
const UPDATE = Buffer.of(0, 2);

const doc = new Y.Doc();
for (let i = 0; i < PARAGRAPHS; i++) doc.getText("text").insert(0, randomBytes(750).toString("base64"));
const update = Y.encodeStateAsUpdate(doc);
const edit = Buffer.concat([UPDATE, encode(bytes, update)]);

/** Sends a message to a document, and waits for a reply that is large enough to contain the document's whole text. */
async function exchange(url: string, message: Uint8Array): Promise<void> {
  let onText = (): void => {};
  const socket = new WebSocketClient(url, ({ length }) => length >= update.length && onText());
  await socket.opened;
  socket.send(message);
  await new Promise<void>((resolve) => (onText = resolve));
  socket.close();
}

function anonymousMegabytes(pid: number): number {
  return Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]) / 1024;
}

async function measure(checkout?: string) {
  const program = checkout === undefined ? {} : { program: commandIn(checkout) };
  const nodes = launchNodes({ services: "documents", names: ["n1"], ...program });
  const urlOf = (number: number): string => `ws://${HOST}:${nodes.base("n1")}/documents/${number}`;
  const started = async (): Promise<number> => {
    await nodes.process("n1").serves("http");
    await nodes.serving("n1");
    return nodes.pids[0]!;
  };
  const hasOpenDocuments = async (): Promise<boolean> => {
    const metrics = await (await fetch(`http://${nodes.http("n1")}/metrics`)).text();
    const [, memory = Infinity] = /^quorate_documents_memory (.*)/m.exec(metrics) ?? [];
    return Number(memory) > COUNT * CLOSED_BYTES;
  };
  try {
    let pid = await started();
    const empty = { "empty, MB": anonymousMegabytes(pid), "first start, CPU s": cpuSeconds([pid]) };
    let next = 0;
    const write = async (): Promise<void> => {
      while (next < COUNT) await exchange(urlOf(next++), edit);
    };
    await Promise.all(Array.from({ length: AT_ONCE }, write));
    while (await hasOpenDocuments()) await pause(1000);
    await pause(SETTLE_MS);
    const idle = { "writing, CPU s": cpuSeconds([pid]), "idle, MB": anonymousMegabytes(pid) };
    await nodes.kill("n1");
    nodes.launch("n1");
    pid = await started();
    await exchange(urlOf(COUNT - 1), ASK);
    return { ...empty, ...idle, "restart, CPU s": cpuSeconds([pid]), "after it, MB": anonymousMegabytes(pid) };
  } finally {
    await nodes.stop();
  }
}

const own = await measure();
const other: Readonly<Record<string, number>> | undefined =
  OTHER_CHECKOUT === undefined ? undefined : await measure(OTHER_CHECKOUT);
const rows = Object.entries(own).map(([figure, value]): Row => {
  const [quorate, beside] = [value.toFixed(1), other?.[figure]];
  if (beside === undefined) return { figure, quorate };
  return { figure, quorate, beside: beside.toFixed(1), ratio: (value / beside).toFixed(2) };
});
report(`${COUNT} idle documents of 20 kB`, rows);
