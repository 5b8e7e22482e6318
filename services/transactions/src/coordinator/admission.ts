/** Sends clients to other nodes while this one has a fault or is stopping. */

import { json, type Route } from "@quorate/http";
import { drain } from "@quorate/service";

export class Admission {
  private readonly faultOf: () => string;
  private running = 0;
  private isClosing = false;

  /** @param faultOf - Returns why this node serves no client; "" if it does. */
  constructor(faultOf: () => string) {
    this.faultOf = faultOf;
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
        const error = this.isClosing ? "this node is stopping" : this.faultOf();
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
