/** Stands in for `start-agent.ts` in a browser, which has neither UDP nor TCP. */

export function startAgent(): never {
  throw new TypeError("a SerfAgent needs UDP and TCP, which a browser lacks: use `run` of quorate/process with `Serf`");
}
