/** Warns about misspelled environment variables, which would otherwise be ignored without a word. */

import { didYouMean } from "@quorate/kernel";
import { consoleLog } from "@quorate/net/log";

import { SETTING_VARIABLES } from "./setting-variables.ts";

const PREFIX = "QUORATE_";

/**
 * The variables that the commands and libraries read or set, besides the settings of a node. All names here lack the
 * prefix.
 */
const OTHER_VARIABLES = "CONFIG ENDPOINTS NODES PARTICIPANTS PASSWORD SEED SEQUENCER TOKEN";

/** What Kubernetes sets in every pod for a Service whose name is `quorate` or begins with `quorate-`. */
const KUBERNETES_VARIABLES = /(^|_)(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)$/;
/** Kubernetes also sets `NAME_PORT`. Only its value tells it from a misspelled setting of a port. */
const SERVICE_URL = /^(tcp|udp|sctp):\/\//;

/** The variables of the project's own build, tests and benchmarks. New ones should begin with `TEST_` or `BENCH_`. */
const TEST_VARIABLES =
  /^((TEST|BENCH|BANK|FUZZ)_\w+|CLONE|CONFIRMATIONS|DIAGRAMS|EXECUTION_APIS|GOLDEN|LIST_RUNS|PEERS_DIR|SAMPLES|SCREENSHOTS|SECRETS_MB|SEEDS|STATE_MB|TRACES|TRANSCRIPTS)$/;

/**
 * The key under which a process keeps the names that it has warned about. It is global, because each bundle has its own
 * copy of this file.
 */
const WARNED = Symbol.for("quorate.warnedVariables");

/**
 * Warns about each variable that begins with `QUORATE_` and that nothing reads. It does so once for each name in a
 * process.
 */
export function warnOfUnknownVariables(logger: { warn(text: string): void } = consoleLog): void {
  const warned = ((globalThis as { [WARNED]?: Set<string> })[WARNED] ??= new Set());
  for (const variable of Object.keys(process.env)) {
    if (!variable.startsWith(PREFIX) || warned.has(variable)) continue;
    const name = variable.slice(PREFIX.length);
    const known = `${OTHER_VARIABLES} ${SETTING_VARIABLES}`.trim().split(/\s+/);
    if (known.includes(name) || TEST_VARIABLES.test(name)) continue;
    if (KUBERNETES_VARIABLES.test(name) || SERVICE_URL.test(process.env[variable] ?? "")) continue;
    warned.add(variable);
    // Compare the names without the prefix, which would make any two of them look similar.
    const hint = didYouMean(name, known).replace("mean ", `mean ${PREFIX}`);
    logger.warn(`the environment variable ${variable} is unknown, and has no effect${hint}`);
  }
}
