/**
 * Loads the consensus engines of the checkout named on the command line, and measures them in this checkout's
 * simulator. Prints {@link CoreSpeed}s as JSON.
 */

import path from "node:path";
import { pathToFileURL } from "node:url";

import type * as Host from "@quorate/host";

import { bestOfAll, PACES } from "./core-load.ts";

export interface CoreSpeed {
  readonly perMs: number;
  readonly engine: string;
  readonly commitsPerSecond: number;
}

const host = path.join(process.argv[2] ?? "", "runtime/host/dist/index.js");
// This module exists in every commit that has the engines, so older checkouts can be measured too.
const { engines } = (await import(pathToFileURL(host).href)) as typeof Host;
const speeds = PACES.flatMap((perMs): CoreSpeed[] =>
  [...bestOfAll(engines, perMs)].map(([engine, { commits, seconds }]) => {
    return { perMs, engine, commitsPerSecond: commits / seconds };
  }),
);
console.log(JSON.stringify(speeds));
