/** Sends clients to other nodes while this one has a fault or a hanging disk, has not caught up since its start, or is stopping. */

import { DISK_HANGS, type Group, NOT_CAUGHT_UP } from "@quorate/host";
import { json, type Route } from "@quorate/http";
import { drain } from "@quorate/service";

/**
 * How long a request waits for this node to catch up. It is short so that the client still has time to try another
 * node.
 */
const CATCH_UP_MS = 2000;

export class Admission {
  private readonly group: Pick<Group<unknown>, "fault" | "isCutOff" | "isDiskStalled" | "hasCaughtUp" | "read">;
  private running = 0;
  private isClosing = false;

  constructor(group: Admission["group"]) {
    this.group = group;
  }

  /**
   * Waits briefly for this node to catch up with the log after its start. Resolves to "" if it has, and otherwise to
   * the reason for refusing clients.
   */
  async whyNotCaughtUp(): Promise<string> {
    if (!this.group.hasCaughtUp) await this.group.read("local", CATCH_UP_MS).catch(() => {});
    return this.group.hasCaughtUp ? "" : `this node serves no client: ${NOT_CAUGHT_UP}`;
  }

  guard(routes: ReadonlyMap<string, Route>): ReadonlyMap<string, Route> {
    return new Map(Array.from(routes, ([path, route]) => [path, this.guarded(route)]));
  }

  /** Rejects new requests, and waits up to `graceMs` for running ones. */
  close(graceMs: number): Promise<void> {
    this.isClosing = true;
    return drain(() => this.running > 0, graceMs);
  }

  private guarded({ method, answer }: Route): Route {
    return {
      method,
      answer: async (request) => {
        const lag = this.group.hasCaughtUp ? "" : await this.whyNotCaughtUp();
        const { fault, isCutOff, isDiskStalled } = this.group;
        const stall = isCutOff && isDiskStalled ? DISK_HANGS : "";
        const error = this.isClosing ? "this node is stopping" : fault || stall || lag;
        if (error !== "") return json(503, { error, code: "unavailable" });
        this.running++;
        try {
          return await answer(request);
        } finally {
          this.running--;
        }
      },
    };
  }
}
