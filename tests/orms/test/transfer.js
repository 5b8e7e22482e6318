/**
 * Books a transfer in `orders` and `stock` in one run, and prints the number of its requests. The arguments are the
 * transfer's id, the deciding database, and optionally the request before or after which the process kills itself.
 */

import { Socket } from "node:net";

import { application } from "./orms.js";

const [id, last, moment, fatal] = process.argv.slice(2);
/** Matches the first request of a branch. Recovery's connections never send it, and are not counted. */
const FIRST = /tcp_keepalives_idle|@quorate = GET_LOCK/;
/**
 * Matches what is sent only if the machine is slow: the probes, the claim, and the vote that follows a running probe.
 */
const OPTIONAL =
  /quorate_probe|waits at|one = 0 FOR UPDATE|SHOW (PROCESSLIST|GLOBAL)|DO GET_LOCK|lock_shared[^;]*$|END AS vote|branch IS NULL LIMIT 0/;
const branches = new Set();
let requests = 0;

for (const method of ["_write", "_writev"]) {
  const write = Socket.prototype[method];
  Socket.prototype[method] = function (data, ...rest) {
    const text = method === "_write" ? String(data) : data.map(({ chunk }) => chunk).join();
    if (FIRST.test(text)) branches.add(this);
    const isFatal = branches.has(this) && !OPTIONAL.test(text) && ++requests === Number(fatal);
    if (isFatal && moment === "before") process.kill(process.pid, "SIGKILL");
    write.call(this, data, ...rest);
    if (isFatal) process.kill(process.pid, "SIGKILL");
  };
}

const { run, both } = await application(process.env.ORM);
await run((tx) => both(tx, Number(id)), { last });
console.log(requests);
process.exit();
