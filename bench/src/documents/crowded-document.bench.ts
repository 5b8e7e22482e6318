/**
 * Counts the messages that each client gets while 200 people type a letter a second into one document. An editor
 * renders once for each message. A server that forwards every letter sends over 200 a second, and the target is 0.05 of
 * that. `--beside DIR` measures another checkout in the same run. `QUORATE_BENCH_MS` is the length of a round (5,000).
 */

import { OTHER_CHECKOUT } from "../beside.ts";
import { cpuSeconds } from "../clusters.ts";
import { percentile, report, type Row } from "../report.ts";
import { DocumentLoad, fill, type LoadSettings, writtenText } from "./documents-load.ts";
import { startNodes } from "./servers.ts";

const PEOPLE = 200;
const ROUND_MS = Number(process.env["QUORATE_BENCH_MS"] ?? 5000);
const SETTINGS = { documents: 1, peoplePerDocument: PEOPLE, lettersPerSecond: 1, content: writtenText(PEOPLE, 20_000) };

async function measure(settings: LoadSettings, checkout?: string) {
  const { urls, pids, stop } = await startNodes(1, checkout);
  let load: DocumentLoad | undefined;
  try {
    await fill(urls, settings);
    load = await DocumentLoad.open(urls, settings);
    // Let everybody type once before measuring, so that the greetings of new users are over.
    await load.type(2000);
    const [messages, cpu] = [load.messages, cpuSeconds(pids)];
    const { letters, delays } = await load.type(ROUND_MS);
    const seconds = letters / PEOPLE;
    return {
      rate: (load.messages - messages) / seconds,
      cpu: (cpuSeconds(pids) - cpu) / seconds,
      p50: percentile(delays, 0.5),
    };
  } finally {
    load?.close();
    await stop();
  }
}

const rows: Row[] = [];
for (const [provider, hasCursors] of [
  ["y-websocket", false],
  ["hocuspocus", false],
  ["hocuspocus", true],
] as const) {
  const settings = { ...SETTINGS, provider, hasCursors };
  const own = await measure(settings);
  const other = OTHER_CHECKOUT === undefined ? undefined : await measure(settings, OTHER_CHECKOUT);
  rows.push({
    clients: hasCursors ? `${provider}, with cursors` : provider,
    "messages a second": own.rate.toFixed(1),
    "p50 ms": own.p50.toFixed(0),
    ...(other && {
      beside: other.rate.toFixed(1),
      ratio: (own.rate / other.rate).toFixed(3),
      "CPU ratio": (own.cpu / other.cpu).toFixed(2),
    }),
  });
}
report("messages to each client while 200 people type into one document", rows);
