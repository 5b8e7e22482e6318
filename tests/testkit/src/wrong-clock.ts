/**
 * Loaded before a program with `--import`: sets its `Date` ahead by the milliseconds in the file `WRONG_CLOCK_FILE`.
 */

import fs from "node:fs";

const READ_MS = 50;
const file = process.env["WRONG_CLOCK_FILE"]!;
const { now } = Date;

let aheadMs = Number(fs.readFileSync(file, "utf8"));
setInterval(() => (aheadMs = Number(fs.readFileSync(file, "utf8"))), READ_MS).unref();

Date.now = () => now() + aheadMs;
globalThis.Date = new Proxy(Date, {
  construct: (target, args, subclass) => {
    return Reflect.construct(target, args.length === 0 ? [Date.now()] : args, subclass) as Date;
  },
});
