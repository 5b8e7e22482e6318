/** The structured log of a node: JSON lines, by default on standard error. */

import { type Level, type Logger, pino } from "pino";

export type { Logger };
export type LogLevel = Level | "silent";

/**
 * Writes synchronously, so that the lines before an exit are not lost.
 *
 * @param outputs - File descriptors, and paths of files to append to.
 * @throws Error of the file system
 */
export function createLogger(
  name: string,
  level: LogLevel,
  outputs: readonly (number | string)[] = [2],
): Logger {
  const streams = outputs.map((dest) => pino.destination({ dest, sync: true }));
  return pino({ name, level }, { write: (line) => streams.forEach((each) => each.write(line)) });
}
