/** `quorate judge`: checks the consistency of recorded histories. */

import { buffer } from "node:stream/consumers";

import { didYouMean, isError } from "@quorate/kernel";
import {
  HistoryError,
  judge as judgeLinearizable,
  judgeIsolation,
  judgeSequential,
  judgeSessions,
} from "@quorate/lab/judge";
import { decodeText, readTextFile } from "@quorate/net/text-file";
import { reasonOf } from "@quorate/server/settings";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

const MODELS = ["linearizable", "sequential", "sessions", "isolation"] as const;

type ConsistencyModel = (typeof MODELS)[number];

export interface JudgeFlags {
  readonly promise?: string;
  readonly budget?: number;
  readonly json?: boolean;
}

/** The result for one file: `verdict`, and the location of the violation. */
interface FileResult {
  readonly good: boolean;
  readonly json: { readonly verdict: string; readonly [field: string]: unknown };
  /** Further lines of text output. */
  readonly details: readonly string[];
}

/** Checks each history file, where `-` means standard input. The exit status is 1 unless all histories are valid. */
export async function judge(files: readonly string[], flags: JudgeFlags, terminal: Terminal): Promise<ExitStatus> {
  const model = modelNamed(flags.promise);
  let status: ExitStatus = EXIT.fine;
  for (const file of files) {
    const { good, json, details } = await judgeFile(file, model, flags.budget);
    if (!good) status = EXIT.failed;
    if (flags.json === true) {
      terminal.write(`${JSON.stringify({ file, ...json })}\n`);
      continue;
    }
    const verdict = terminal.paint(good ? "green" : "red", json.verdict);
    terminal.write(`${[`${file}: ${verdict}`, ...details].join("; ")}\n`);
  }
  return status;
}

function modelNamed(name: string | undefined): ConsistencyModel | undefined {
  if (name === undefined) return undefined;
  const known = MODELS.find((promise) => promise === name);
  if (known !== undefined) return known;
  const reason = `--promise must be one of ${MODELS.join(", ")}${didYouMean(name, MODELS)}`;
  throw new CliError({ code: "usage", reason });
}

async function judgeFile(file: string, model: ConsistencyModel | undefined, budget?: number): Promise<FileResult> {
  try {
    const history = file === "-" ? decodeText(await buffer(process.stdin), "standard input") : readTextFile(file);
    // An empty history satisfies every model, so a recording that has failed would look like a proof.
    if (/^[\s[\]]*$/.test(history)) return unreadable("the history has no operations");
    return judgeHistory(history, model ?? defaultModel(history), budget === undefined ? {} : { budget });
  } catch (error) {
    const isExpected = error instanceof HistoryError || (isError(error) && "code" in error);
    if (!isExpected) throw error;
    return unreadable(reasonOf(error));
  }
}

/**
 * Chooses the default check: the isolation level for a history of transactions, and linearizability for single
 * operations.
 */
function defaultModel(history: string): ConsistencyModel {
  return /^\s*\[?\s*\{[^]*?"type"\s*:\s*"txn"/.test(history.slice(0, 10_000)) ? "isolation" : "linearizable";
}

function judgeHistory(history: string, model: ConsistencyModel, options: { readonly budget?: number }): FileResult {
  switch (model) {
    case "linearizable": {
      const verdict = judgeLinearizable(history, options);
      if (verdict.verdict === "linearizable") return good("linearizable");
      return { good: false, json: { ...verdict }, details: [verdict.explanation] };
    }
    case "sequential": {
      const verdict = judgeSequential(history, options);
      if (verdict.verdict === "sequential") return good("sequential");
      return { good: false, json: verdict, details: [verdict.explanation] };
    }
    case "sessions": {
      const verdict = judgeSessions(history);
      if (verdict.verdict === "guaranteed") return good("guaranteed");
      if (verdict.verdict === "unknown") {
        const details = [`all values written to key ${JSON.stringify(verdict.key)} must be different`];
        return { good: false, json: verdict, details };
      }
      return { good: false, json: verdict, details: [verdict.explanation] };
    }
    case "isolation": {
      const verdict = judgeIsolation(history);
      if (verdict.verdict === "strict-serializable") return good(verdict.verdict);
      return { good: false, json: { ...verdict }, details: [`excludes ${verdict.rulesOut}`, verdict.explanation] };
    }
  }
}

function unreadable(reason: string): FileResult {
  return { good: false, json: { verdict: "unreadable", reason }, details: [reason] };
}

function good(verdict: string): FileResult {
  return { good: true, json: { verdict }, details: [] };
}
