/** The errors that commands report, and their exit statuses. */

/**
 * The command's exit statuses. `bug` is an internal error, and `transient` is a temporary failure that is worth a
 * retry. `noProgram` and `lockLost` mean that a program run under a lock could not be started, or lost its lock.
 */
export const EXIT = { fine: 0, failed: 1, usage: 2, noProgram: 69, bug: 70, transient: 75, lockLost: 76 } as const;

export type ExitStatus = (typeof EXIT)[keyof typeof EXIT];

/** Receives the exit status of the command that has run. */
export type OnEnd = (status: ExitStatus) => void;

export type CliFault =
  /** The command line is invalid. */
  | { readonly code: "usage"; readonly reason: string }
  /** No node answered. `absent` is true if no node appears to be running at all. */
  | {
      readonly code: "unreachable";
      readonly endpoints: readonly string[];
      readonly reason: string;
      readonly absent: boolean;
    }
  /** A server rejected the request. */
  | { readonly code: "refused"; readonly endpoint: string; readonly reason: string }
  /** A temporary failure, such as a full disk or a busy lock. */
  | { readonly code: "transient"; readonly reason: string }
  /** The command has already printed why it failed. */
  | { readonly code: "reported" };

/** The only error class of this package. Its message is the line that is printed. */
export class CliError extends Error {
  override readonly name = "CliError";
  readonly fault: CliFault;

  constructor(fault: CliFault) {
    super(describe(fault));
    this.fault = fault;
  }

  get status(): ExitStatus {
    const { code } = this.fault;
    return code === "usage" || code === "transient" ? EXIT[code] : EXIT.failed;
  }
}

/** Returns the error for an invalid command line. */
export function usage(reason: string): CliError {
  return new CliError({ code: "usage", reason });
}

function describe(fault: CliFault): string {
  switch (fault.code) {
    case "unreachable":
      return `no answer from ${fault.endpoints.join(", ")} (${fault.reason})${fault.absent ? adviceOnAbsence(fault.endpoints) : ""}`;
    case "refused":
      return `${fault.endpoint}: ${fault.reason}`;
    case "reported":
      return "";
    case "transient":
    case "usage":
      return fault.reason;
  }
}

function adviceOnAbsence([first = ""]: readonly string[]): string {
  return first.startsWith("unix:")
    ? ": --data-dir reaches only a running quorate etcd or quorate zookeeper; for other nodes use --endpoints"
    : ': is the cluster running? See "quorate up"';
}
