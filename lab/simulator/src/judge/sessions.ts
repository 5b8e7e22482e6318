/**
 * Checks the session guarantees (Terry et al. 1994), which describe what a single client observes.
 *
 * Every written value must be unique. The clients' calls then determine an order of a key's versions: if a client
 * writes or reads one version after another, that version is the later one. If this order has a cycle, at least one of
 * the guarantees along the cycle was violated.
 */

import { withDefaults } from "@quorate/kernel";

import { operationText } from "./explanation.ts";
import { LIMITS, type Operation, readHistory, type ReadOptions } from "./history.ts";
import { contentOf, type Value } from "./models/key-value.ts";

export type Guarantee = "monotonic-reads" | "monotonic-writes" | "read-your-writes" | "writes-follow-reads";

export interface SessionFinding {
  readonly key: string;
  /**
   * The guarantees that together demand a contradictory (cyclic) order of versions. At least one of them was violated.
   * Usually only one is listed.
   */
  readonly guarantees: readonly Guarantee[];
  /** For each edge of the cycle, the indices of the earlier and the later operation. */
  readonly operations: readonly (readonly [number, number])[];
}

export type SessionVerdict =
  | { readonly verdict: "guaranteed" }
  | {
      readonly verdict: "illegal";
      readonly findings: readonly SessionFinding[];
      /** The findings in words, on several lines, with the operations that contradict each other. */
      readonly explanation: string;
    }
  /** A value was written twice, or a key was appended to, so versions cannot be distinguished. */
  | { readonly verdict: "unknown"; readonly key: string };

interface Link {
  readonly from: string;
  readonly to: string;
  readonly guarantee: Guarantee | undefined;
  readonly operations: readonly [number, number];
}

/** A read or a write of a version. */
interface Access {
  readonly index: number;
  readonly version: string;
  readonly wrote: boolean;
}

const ABSENT = nameOf(null);

/**
 * Checks a history of a key-value store, given as text or as parsed values.
 *
 * @throws HistoryError if it cannot be read.
 * @example
 * const put = { client: "a", type: "put", key: "k", value: "1", call: 0, ret: 1, status: "ok" };
 * const get = { client: "a", type: "get", key: "k", value: null, call: 2, ret: 3, status: "ok" };
 * const verdict = judgeSessions([put, get]); // the client has not read its own write
 */
export function judgeSessions(history: string | readonly Operation[], options: ReadOptions = {}): SessionVerdict {
  const { limits } = withDefaults({ limits: LIMITS }, options);
  const operations = readHistory(history, limits);
  const keys = new Map<string, Map<string, Access[]>>();
  const written = new Set<string>();
  const inTurn = [...operations.entries()].toSorted(([, a], [, b]) => a.call - b.call);
  for (const [index, operation] of inTurn) {
    const { key } = operation;
    if (operation.status === "fail") continue;
    if (operation.type === "append" || operation.type === "del") return { verdict: "unknown", key };
    const accesses = accessesOf(operation, index);
    for (const { version, wrote } of accesses) {
      if (!wrote) continue;
      const name = JSON.stringify([key, version]);
      if (written.has(name) || version === ABSENT) return { verdict: "unknown", key };
      written.add(name);
    }
    const sessions = keys.get(key) ?? new Map<string, Access[]>();
    keys.set(key, sessions);
    const client = JSON.stringify(operation.client ?? null);
    sessions.set(client, [...(sessions.get(client) ?? []), ...accesses]);
  }
  const findings = [...keys].flatMap(([key, sessions]) => findingOf(key, sessions) ?? []);
  if (findings.length === 0) return { verdict: "guaranteed" };
  const lines = findings.flatMap((finding) => [
    `these operations violate ${finding.guarantees.join(" or ")}:`,
    ...[...new Set(finding.operations.flat())]
      .flatMap((index) => operations[index] ?? [])
      .map((operation) => `    ${operationText(operation)}`),
  ]);
  return { verdict: "illegal", findings, explanation: lines.join("\n") };
}

function accessesOf(operation: Operation, index: number): readonly Access[] {
  const answered = operation.status !== "info" && (operation.ret ?? undefined) !== undefined;
  switch (operation.type) {
    case "get":
      if (!answered) return [];
      return [{ index, version: nameOf(operation.value ?? null), wrote: false }];
    case "put":
      return [{ index, version: nameOf(operation.value), wrote: true }];
    case "cas":
      if (operation.result !== true) return [];
      return [
        { index, version: nameOf(operation.from), wrote: false },
        { index, version: nameOf(operation.to), wrote: true },
      ];
    default:
      return [];
  }
}

function nameOf(value: Value): string {
  return contentOf(value).text ?? "";
}

function findingOf(key: string, sessions: ReadonlyMap<string, readonly Access[]>): SessionFinding | undefined {
  const links = new Map<string, Link[]>();
  const add = (link: Link): void => {
    if (link.from === link.to) return;
    links.set(link.from, [...(links.get(link.from) ?? []), link]);
  };
  for (const accesses of sessions.values()) {
    for (const { version, wrote, index } of accesses) {
      // A read that finds no value has seen a version that is older than every write.
      if (wrote) {
        add({ from: ABSENT, to: version, guarantee: undefined, operations: [index, index] });
      }
    }
    for (let i = 1; i < accesses.length; i++) {
      // Order each operation only after the same client's previous read and previous write. The order of all other
      // pairs follows by transitivity.
      const after = accesses[i]!;
      const earlier = accesses.slice(0, i);
      for (const before of [earlier.findLast((t) => t.wrote), earlier.findLast((t) => !t.wrote)]) {
        if (before === undefined) continue;
        add({
          from: before.version,
          to: after.version,
          guarantee: guaranteeOf(before, after),
          operations: [before.index, after.index],
        });
      }
    }
  }
  const cycle = shortestCycle(links);
  if (cycle === undefined) return undefined;
  return {
    key,
    guarantees: [...new Set(cycle.flatMap(({ guarantee }) => guarantee ?? []))].toSorted(),
    operations: cycle.map(({ operations }) => operations),
  };
}

function guaranteeOf(before: Access, after: Access): Guarantee {
  if (before.wrote) return after.wrote ? "monotonic-writes" : "read-your-writes";
  return after.wrote ? "writes-follow-reads" : "monotonic-reads";
}

function shortestCycle(links: ReadonlyMap<string, readonly Link[]>): readonly Link[] | undefined {
  let best: readonly Link[] | undefined;
  for (const start of links.keys()) {
    const reached = new Map<string, Link>();
    const queue = [start];
    for (let head = 0; head < queue.length; head++) {
      const link = (links.get(queue[head]!) ?? []).find(({ to }) => to === start);
      if (link !== undefined) {
        const cycle = [link];
        for (let at = reached.get(link.from); at !== undefined; at = reached.get(at.from)) {
          cycle.unshift(at);
        }
        if (best === undefined || cycle.length < best.length) best = cycle;
        break;
      }
      for (const next of links.get(queue[head]!) ?? []) {
        if (reached.has(next.to)) continue;
        reached.set(next.to, next);
        queue.push(next.to);
      }
    }
  }
  return best;
}
