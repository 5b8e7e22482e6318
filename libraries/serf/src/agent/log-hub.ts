/**
 * The agent's log. It writes JSON lines to standard error, like the rest of Quorate. It also streams lines in Serf's
 * format to clients that run `serf monitor`, starting with the most recent ones.
 */

import { type Logger, type LogLevel } from "@quorate/net/logging";
import { pino } from "pino";

/** Serf's log levels, from the lowest. */
export const SERF_LEVELS = ["TRACE", "DEBUG", "INFO", "WARN", "ERR"] as const;
export type SerfLevel = (typeof SERF_LEVELS)[number];

/** Pino's numeric level for each of Serf's levels. */
const NUMBERS: { readonly [L in SerfLevel]: number } = { TRACE: 10, DEBUG: 20, INFO: 30, WARN: 40, ERR: 50 };

/** Number of recent lines kept for new `serf monitor` clients, as in Serf. */
const KEPT_LINES = 512;

interface Line {
  readonly level: number;
  readonly json: string;
}

export interface Watcher {
  readonly level: SerfLevel;
  /** Receives each line in Serf's format, without the trailing newline. */
  readonly onLine: (line: string) => void;
}

export class LogHub {
  readonly logger: Logger;
  private threshold: number;
  private readonly sink: (json: string) => void;
  private readonly kept: Line[] = [];
  private readonly watchers = new Set<Watcher>();

  /**
   * Creates the agent's logger.
   * @param sink - Receives the JSON lines of `level` and above.
   */
  constructor(name: string, level: LogLevel, sink: (json: string) => void) {
    this.threshold = thresholdOf(level);
    this.sink = sink;
    // Let pino emit every level, because a `serf monitor` client may want more detail than the log does.
    this.logger = pino({ name, level: "trace" }, { write: (json: string) => this.write(json) });
  }

  setLevel(level: LogLevel): void {
    this.threshold = thresholdOf(level);
  }

  /** Sends the recent lines to a watcher, and then all new ones. Returns a function that stops the watcher. */
  watch(watcher: Watcher): () => void {
    for (const line of this.kept) this.show(line, watcher);
    this.watchers.add(watcher);
    return () => this.watchers.delete(watcher);
  }

  private write(json: string): void {
    const line = { level: levelOf(json), json };
    if (line.level >= this.threshold) this.sink(json);
    this.kept.push(line);
    if (this.kept.length > KEPT_LINES) this.kept.shift();
    for (const watcher of this.watchers) this.show(line, watcher);
  }

  private show({ level, json }: Line, watcher: Watcher): void {
    if (level >= NUMBERS[watcher.level]) watcher.onLine(inSerfsFormat(json));
  }
}

function thresholdOf(level: LogLevel): number {
  return level === "silent" ? Infinity : (pino.levels.values[level] ?? Infinity);
}

/** Extracts a line's level without parsing the JSON. This works because pino writes the level first. */
function levelOf(json: string): number {
  return Number(json.slice('{"level":'.length, json.indexOf(",")));
}

const PLAIN_FIELDS = new Set(["level", "time", "pid", "hostname", "name", "msg", "service"]);

/** Converts a JSON line to Serf's format, such as `2026/11/27 22:38:42 [INFO] agent: member-join name=n2`. */
function inSerfsFormat(json: string): string {
  // The cast is safe because pino wrote this line, so it is a JSON object.
  const line = JSON.parse(json) as Readonly<Record<string, unknown>>;
  const time = new Date(Number(line["time"])).toISOString();
  const stamp = `${time.slice(0, 10).replaceAll("-", "/")} ${time.slice(11, 19)}`;
  const level = SERF_LEVELS.findLast((each) => NUMBERS[each] <= Number(line["level"])) ?? "TRACE";
  const fields = Object.entries(line)
    .filter(([key]) => !PLAIN_FIELDS.has(key))
    .map(([key, value]) => ` ${key}=${typeof value === "string" ? value : JSON.stringify(value)}`);
  return `${stamp} [${level}] agent: ${String(line["msg"])}${fields.join("")}`;
}
