/** Reads which trace a client wants. */

import type { VM } from "@ethereumjs/vm";

import { traceCalls } from "../tracing/calls.ts";
import { tracePrestate } from "../tracing/prestate.ts";
import { traceSteps } from "../tracing/steps.ts";
import type { Tracer } from "../tracing/tracer.ts";
import { invalidParams } from "./errors.ts";
import { type Fields, flag, optional, options, quantity } from "./parameters.ts";

export interface TraceOptions {
  readonly start: (vm: VM) => Tracer;
  /** For each transaction. */
  readonly timeoutMs: number;
  /** With the further options of the method. */
  readonly given: Fields;
}

/** Hardhat and earlier releases of go-ethereum have `disable…` for memory and return data. */
const STEP_FLAGS = [
  "disableStack",
  "disableStorage",
  "enableMemory",
  "disableMemory",
  "enableReturnData",
  "disableReturnData",
] as const;
/** `reexec` limits the blocks that a node executes to get a missing state; this node executes none. */
const OPTIONS = ["tracer", "tracerConfig", "timeout", "reexec", "limit", ...STEP_FLAGS];
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/** @param further - The names of further options. */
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
      const chosen = config(["diffMode", "disableCode", "disableStorage"]);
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
      throw invalidParams(
        'the tracers are "callTracer", "prestateTracer" and, without a name, the opcode tracer',
      );
  }
}

function flags<Name extends string>(given: Fields, names: readonly Name[]) {
  const values: { [name in Name]?: boolean | undefined } = {};
  for (const name of names) values[name] = optional(flag, given[name], name);
  return values;
}

/** In milliseconds, from the notation of Go. */
function duration(value: unknown, name: string): number {
  const part = /(\d+(?:\.\d+)?)(ms|s|m|h)/g;
  if (typeof value !== "string" || value === "" || value.replaceAll(part, "") !== "") {
    throw invalidParams(`invalid ${name}: it must be a duration such as "10s" or "300ms"`);
  }
  const parts = Array.from(
    value.matchAll(part),
    ([, count, unit]) => Number(count) * UNITS_MS[unit!]!,
  );
  return parts.reduce((sum, each) => sum + each);
}
