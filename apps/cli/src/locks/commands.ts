/** `quorate lock ls | info | break | check`. */

import { QuorateError } from "@quorate/calls";
import { connect, type LockStatus } from "@quorate/client";
import { HTTP } from "@quorate/server/settings";

import { withCell } from "../chubby/cell.ts";
import { endpointsOf } from "../cluster/endpoints.ts";
import { operate } from "../cluster/operate.ts";
import { type ClientFlags, targetOf } from "../cluster/target.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { findLock, readLocks, sequencerOf, statusOf, TIMEOUT_MS } from "./named-lock.ts";

export async function list(prefix: string = "", flags: ClientFlags, terminal: Terminal): Promise<ExitStatus> {
  const found = await findLock(prefix, flags, true);
  return print(await readLocks(found, { prefix: found.name }), flags, terminal);
}

export async function info(name: string, flags: ClientFlags, terminal: Terminal): Promise<ExitStatus> {
  const status = await statusOf(await findLock(name, flags));
  if (status !== undefined || flags.json === true) return print(status ? [status] : [], flags, terminal);
  terminal.write(`${name} is free\n`);
  return EXIT.fine;
}

export async function breakLock(name: string, flags: ClientFlags, terminal: Terminal): Promise<ExitStatus> {
  const lock = await findLock(name, flags);
  if (lock.protocol === "chubby") {
    const cell = { ...endpointsOf({ ...flags, endpoints: lock.url }, HTTP), tls: lock.options.tls };
    await operate(cell, "/chubby/break", { path: lock.name });
  } else {
    const q = connect(lock.url, { ...lock.options, timeoutMs: TIMEOUT_MS });
    try {
      if ((await q.breakLock(name)) === 0) throw new QuorateError("refused", `the lock ${name} is not held`);
    } finally {
      await q.close();
    }
  }
  terminal.write(`${lock.name} was taken from its holders\n`);
  return EXIT.fine;
}

export async function check(sequencer: string, flags: ClientFlags, terminal: Terminal): Promise<ExitStatus> {
  const isValid = await isCurrent(sequencer, flags);
  if (flags.json === true) terminal.write(`${JSON.stringify({ isValid })}\n`);
  else terminal.write(`${sequencer} is ${isValid ? "" : "no longer "}valid\n`);
  return isValid ? EXIT.fine : EXIT.failed;
}

async function isCurrent(sequencer: string, flags: ClientFlags): Promise<boolean> {
  // Chubby's own parser would refuse the long tokens of PostgreSQL.
  const path = /^(?:shared|exclusive)@\d+(\/.*)$/s.exec(sequencer)?.[1];
  if (path === undefined) {
    const reason = `${sequencer} is not a sequencer, such as exclusive@17/backup`;
    throw new CliError({ code: "usage", reason });
  }
  const { protocol, url } = targetOf(flags);
  if (protocol === "chubby") return withCell({ ...flags, endpoints: url }, (cell) => cell.check(sequencer));
  const lock = await findLock(path.slice(1), flags);
  const { holders = [], isShared = false } = (await statusOf(lock)) ?? {};
  return holders.some(({ token }) => sequencerOf(lock, isShared, token) === sequencer);
}

function print(locks: readonly LockStatus[], { json }: ClientFlags, terminal: Terminal): ExitStatus {
  if (json === true) {
    terminal.write(`${JSON.stringify(locks)}\n`);
    return EXIT.fine;
  }
  const rows = locks.map(({ name, isShared, permits, holders, waiting }) => {
    const mode = isShared ? "shared" : permits > 1 ? `${permits} permits` : "exclusive";
    const state = holders.length === 0 ? "delayed" : mode;
    const names = holders.map(({ id, value }) => (value === "" ? id : JSON.stringify(value.slice(0, 100))));
    return [name, state, String(holders[0]?.token ?? ""), names.join(", "), String(waiting)];
  });
  const titles = ["LOCK", "STATE", "GENERATION", "HOLDERS", "WAITING"];
  terminal.write(
    table(
      titles.map((title) => ({ title })),
      rows,
      terminal.paint,
    ),
  );
  return EXIT.fine;
}
