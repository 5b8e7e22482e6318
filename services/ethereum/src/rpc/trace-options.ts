/** Parses the options with which a client chooses and configures a tracer. */

import type { VM } from "@ethereumjs/vm";

import { traceCalls } from "../tracing/calls.ts";
import { tracePrestate } from "../tracing/prestate.ts";
import { traceSteps } from "../tracing/steps.ts";
import type { Tracer } from "../tracing/tracer.ts";
import { invalidParams } from "./errors.ts";
import { type Fields, flag, optional, options, quantity } from "./parameters.ts";

export interface TraceOptions {
  readonly start: (vm: VM) => Tracer;
  /** The time limit for tracing each transaction. */
  readonly timeoutMs: number;
  /** The raw options, including any extra ones that the calling method accepts. */
  readonly given: Fields;
}

/**
 * The flags of the opcode tracer. Memory and return data each have both an `enable…` and a `disable…` flag, because
 * Hardhat and older go-ethereum releases use the latter.
 */
const STEP_FLAGS = [
  "disableStack",
  "disableStorage",
  "enableMemory",
  "disableMemory",
  "enableReturnData",
  "disableReturnData",
] as const;
/**
 * The accepted options. `reexec` limits how many blocks a node executes to rebuild a missing state. It has no effect
 * here, because this node never does that.
 */
const OPTIONS = ["tracer", "tracerConfig", "timeout", "reexec", "limit", ...STEP_FLAGS];
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/**
 * Parses the trace options of a call.
 * @param further - The names of extra options that the calling method accepts.
 */
export function readTraceOptions(value: unknown, further: readonly string[] = []): TraceOptions {
  const given = options(value, "trace options", [...OPTIONS, ...further]);
  const timeoutMs = optional(duration, given["timeout"], "timeout") ?? Infinity;
  return { start: readTracer(given), timeoutMs, given };
}

function readTracer(given: Fields): TraceOptions["start"] {
  const config = <Name extends string>(names: readonly Name[]) => {
    return flags(options(given["tracerConfig"], "tracerConfig", names), names);
  };
  switch (given["tracer"] ?? "") {
    case "callTracer": {
      const chosen = config(["onlyTopCall", "withLog"]);
      return (vm) => traceCalls(vm, chosen);
    }
    case "prestateTracer": {
      // Accept `onlyTopCall: false`, which the Subsquid indexer also sends to this tracer. It changes nothing, because
      // this tracer always covers the whole transaction.
      const { onlyTopCall, ...chosen } = config(["diffMode", "disableCode", "disableStorage", "onlyTopCall"]);
      if (onlyTopCall === true) throw invalidParams("onlyTopCall is only supported by the callTracer");
      return (vm) => tracePrestate(vm, chosen);
    }
    case "": {
      config([]);
      const chosen = flags(given, STEP_FLAGS);
      chosen.enableMemory ??= chosen.disableMemory === false;
      chosen.enableReturnData ??= chosen.disableReturnData === false;
      const limit = Number(optional(quantity, given["limit"], "limit") ?? 0) || undefined;
      return (vm) => traceSteps(vm, { ...chosen, limit });
    }
    default:
      throw invalidParams('the tracers are "callTracer", "prestateTracer" and, without a name, the opcode tracer');
  }
}

function flags<Name extends string>(given: Fields, names: readonly Name[]) {
  const values: { [name in Name]?: boolean | undefined } = {};
  for (const name of names) values[name] = optional(flag, given[name], name);
  return values;
}

/** Parses a duration in Go's notation, such as "1m30s", into milliseconds. */
function duration(value: unknown, name: string): number {
  const part = /(\d+(?:\.\d+)?)(ms|s|m|h)/g;
  if (typeof value !== "string" || value === "" || value.replaceAll(part, "") !== "") {
    throw invalidParams(`invalid ${name}: it must be a duration such as "10s" or "300ms"`);
  }
  const parts = Array.from(value.matchAll(part), ([, count, unit]) => Number(count) * UNITS_MS[unit!]!);
  return parts.reduce((sum, each) => sum + each);
}
