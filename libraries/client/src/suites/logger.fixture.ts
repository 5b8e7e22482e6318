import type { Logger } from "../index.ts";

/** A logger that keeps its warnings and errors for a test to check. */
export class RecordingLogger implements Logger {
  /** Each line begins with its level, as in `warn: …`. */
  readonly lines: string[] = [];
  /** The errors that were logged with the lines. */
  readonly errors: unknown[] = [];
  readonly debug = (): void => {};
  readonly info = (): void => {};
  readonly warn: Logger["warn"] = this.recorder("warn");
  readonly error: Logger["error"] = this.recorder("error");

  private recorder(level: string): Logger["warn"] {
    return (first: string | object, text?: string) => {
      this.lines.push(`${level}: ${typeof first === "string" ? first : text}`);
      if (typeof first === "object" && "err" in first) this.errors.push(first.err);
    };
  }
}
