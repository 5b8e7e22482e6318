/** Releases what a test has opened. */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";

const endings = new WeakMap<TestContext, (() => unknown)[]>();

/**
 * Registers a cleanup function to run when the test ends. Cleanups run in reverse order of registration. If one fails,
 * the test fails with its error, and the others still run, because whatever they leave open would keep the process from
 * ending.
 */
export function atEnd(t: TestContext, end: () => unknown): void {
  const known = endings.get(t);
  if (known !== undefined) return void known.push(end);
  const stack = [end];
  endings.set(t, stack);
  t.after(async () => {
    const errors: unknown[] = [];
    for (const each of stack.toReversed()) {
      try {
        await each();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  });
}

/**
 * A directory that is removed at the end of the test. Stop whatever writes to it with {@link atEnd}. A `t.after` would
 * run only after the removal, which fails if a file appears meanwhile, and Node then skips the remaining hooks.
 */
export function temporaryDirectory(t: TestContext): string {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
  // Retry, because Windows keeps the files of a killed process open for a moment.
  atEnd(t, () => fs.rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

/**
 * Replaces `to` by a copy of a data directory, without the sockets and temporary files that come and go while its node
 * runs.
 */
export function copyDataDirectory(from: string, to: string): void {
  fs.rmSync(to, { recursive: true, force: true });
  const filter = (file: string): boolean =>
    !/^lock\.|\.tmp$/.test(path.basename(file)) && !fs.statSync(file).isSocket();
  fs.cpSync(from, to, { recursive: true, filter });
}
