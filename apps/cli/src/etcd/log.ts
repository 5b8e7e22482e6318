/**
 * The log of `quorate etcd`. It has the format of etcd's log, so that existing parsers and alerting rules keep working.
 */

import { type Translation, usage } from "@quorate/etcd/compat";
import { createLogger, type Logger } from "@quorate/net/logging";
import { reasonOf } from "@quorate/server/settings";

import type { Terminal } from "../terminal/terminal.ts";
import { RotatingFile } from "./rotating-file.ts";

/**
 * Opens the outputs of `--log-outputs`. Each line begins like `{"level":"info","ts":"2026-01-02T03:04:05.678000Z"`.
 * @throws ServerError if an output cannot be opened.
 */
export function openLog({ name, logOutputs, logRotation }: Translation): Logger {
  try {
    const outputs = logOutputs.map((output) => {
      return typeof output === "string" && logRotation !== undefined ? new RotatingFile(output, logRotation) : output;
    });
    return createLogger(name, "info", outputs, {
      base: {},
      formatters: { level: (level) => ({ level }) },
      // etcd writes microseconds, and some parsers insist on all six digits.
      timestamp: () => `,"ts":"${new Date().toISOString().replace("Z", "000Z")}"`,
    });
  } catch (error) {
    throw usage(`--log-outputs: ${reasonOf(error)}`);
  }
}

/** Returns a terminal that writes to the log, because a line of plain text would break a parser that expects JSON. */
export function logAsTerminal(logger: Logger): Terminal {
  return {
    write: (text) => logger.info(Buffer.from(text).toString().trimEnd()),
    warn: (line) => logger.warn(line.replace(/^quorate: /, "")),
    paint: (_colour, text) => text,
    interactive: false,
  };
}
