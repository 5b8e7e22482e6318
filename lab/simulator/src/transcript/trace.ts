/** The trace of a transcript: one heading for each step of a node, with its effects below in order. */

import type { NodeId } from "@quorate/kernel";

import { EFFECT } from "../notation.ts";

interface Sending {
  readonly before: string;
  readonly eager: boolean;
  readonly text: string;
  readonly to: NodeId[];
}

export class Trace {
  /**
   * Describes each invariant violation and each unexpected stop of a node so far. They are collected even for commands
   * that run `quietly`.
   */
  readonly alarms: string[] = [];
  private lines: string[] = [];
  /** The most recently sent message. If the same message goes to more receivers next, they are added to its line. */
  private sending: Sending | undefined;

  heading(text: string): void {
    this.flush();
    this.lines.push(`  ${text}`);
  }

  effect(text: string): void {
    this.flush();
    this.lines.push(`    ${text}`);
  }

  /**
   * Adds a sent message to the trace. The same message to several receivers takes only one line.
   * @param before - Text to print before the message.
   */
  send(before: string, to: NodeId, text: string, eager: boolean): void {
    const { sending } = this;
    if (sending?.before === before && sending.eager === eager && sending.text === text) {
      sending.to.push(to);
      return;
    }
    this.flush();
    this.sending = { before, eager, text, to: [to] };
  }

  alarm(text: string): void {
    this.flush();
    this.alarms.push(text);
    this.lines.push(`  !! ${text}`);
  }

  /** Returns the lines since the last call. */
  take(): readonly string[] {
    this.flush();
    const { lines } = this;
    this.lines = [];
    return lines;
  }

  private flush(): void {
    const { sending } = this;
    if (sending === undefined) return;
    this.sending = undefined;
    this.lines.push(`    ${sending.before}${EFFECT.send(sending.to.join(" "), sending.text, sending.eager)}`);
  }
}
