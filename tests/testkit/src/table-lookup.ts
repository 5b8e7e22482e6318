/**
 * Loaded before a program with `--import`: names that end in `.test` are looked up in the file `NAME_TABLE_FILE`, which
 * `name-table.ts` writes. As in libuv, two look-ups run at a time and the others wait in a queue.
 */

import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import fs from "node:fs";
import { isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

import type { NameAnswers } from "./name-table.ts";

type Done = (error: Error | null, found?: string | LookupAddress[], family?: number) => void;

const file = process.env["NAME_TABLE_FILE"]!;
const system = dns.lookup;
const threads = [Promise.resolve(), Promise.resolve()];
let count = 0;

async function answer(hostname: string, { all }: LookupOptions, done: Done): Promise<void> {
  const { addresses, delayMs = 0 } = JSON.parse(fs.readFileSync(file, "utf8")) as NameAnswers;
  await sleep(delayMs);
  const found = (addresses[hostname] ?? []).map((address) => ({ address, family: isIP(address) }));
  if (found.length === 0) {
    const error = new Error(`getaddrinfo ENOTFOUND ${hostname}`);
    done(Object.assign(error, { code: "ENOTFOUND", hostname }));
  } else if (all === true) done(null, found);
  else done(null, found[0]!.address, found[0]!.family);
}

function lookup(hostname: string, ...rest: [Done] | [LookupOptions, Done]): void {
  if (!hostname.endsWith(".test")) return void Reflect.apply(system, dns, [hostname, ...rest]);
  const [options, done] = rest.length === 1 ? [{}, rest[0]] : rest;
  const thread = count++ % threads.length;
  threads[thread] = threads[thread]!.then(() => answer(hostname, options, done));
}

Object.assign(dns, { lookup });
