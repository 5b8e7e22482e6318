export { atMost, LONGEST_TIMER_MS, startTimer, type Timers } from "@quorate/net/wait";
export {
  CALL_OPTIONS,
  type CallOptions,
  cancelled,
  checkCall,
  checkTimeout,
  type CloseOptions,
  closeTimeout,
  waitFor,
} from "./call-options.ts";
export { detached, inCallerContext, KEPT_STORAGE, notify, withDetached } from "./callbacks.ts";
export { Connections, type Route } from "./connections.ts";
export { type CallOutcome, closed, hasCode, helpAt, QuorateError, type QuorateErrorCode } from "./errors.ts";
export { Failover, NodeFailure, type RunOptions } from "./failover.ts";
export { FatalReporter } from "./fatal-reporter.ts";
export { attemptMs, LEAVE_MS, Limit, limited, requestMs } from "./limit.ts";
export { type Instrument, measure } from "./metrics.ts";
export { Backoff, pause, type PauseOptions } from "./time.ts";
export type { ClientTls } from "./tls.ts";
export { type Attributes, isTracing, markFailed, type Span, traced } from "./tracing.ts";
