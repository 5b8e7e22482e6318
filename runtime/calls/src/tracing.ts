/**
 * Creates OpenTelemetry spans if the application has set up tracing. See docs/guides/tracing.md.
 *
 * We do not import `@opentelemetry/api`, because a bundler would fail on the import if the package is missing, and
 * every other application would pay for loading it. Instead we read the global registry through which all copies of
 * version 1 of that package share the application's tracer provider. Without a provider, tracing costs one property
 * lookup per call.
 */

import { isError } from "@quorate/kernel";
import { QuorateError } from "./errors.ts";

export type Attributes = Readonly<Record<string, string | number | boolean | undefined>>;

/** The part of OpenTelemetry's `Span` that we use. */
export interface Span {
  setAttributes(attributes: Attributes): unknown;
  addEvent(name: string): unknown;
  setStatus(status: { readonly code: number }): unknown;
  recordException(error: Error | string): unknown;
  end(): void;
}

export interface SpanOptions {
  /** Whether the span stands for a request to a server. Otherwise it stands for work within this process. */
  readonly isRequest?: boolean;
  /** Whether the span starts a new trace, even if another span is active. */
  readonly isRoot?: boolean;
  readonly attributes?: Attributes;
}

interface Tracer {
  startActiveSpan<T>(
    name: string,
    options: { readonly kind: number; readonly root: boolean; readonly attributes: Attributes },
    work: (span: Span) => T,
  ): T;
}

export const REGISTRY: unique symbol = Symbol.for("opentelemetry.js.api.1");

/** The global object with OpenTelemetry's registry, which exists once the application has registered something. */
const globals: object & { readonly [REGISTRY]?: { readonly trace?: { getTracer(name: string): Tracer } } } = globalThis;

/** Values of OpenTelemetry's `SpanKind` and `SpanStatusCode`. */
const KIND = { internal: 0, client: 2 };
const STATUS_ERROR = 2;

/** Whether the application has registered a tracer provider. It may do so at any time, so do not cache the result. */
export function isTracing(): boolean {
  return globals[REGISTRY]?.trace !== undefined;
}

/**
 * Runs `work` in a new span, which is the parent of all spans that `work` creates. The span ends when `work` settles,
 * and records its error. If the application does not trace, `work` is called directly and without a span.
 *
 * The application's span processors run inside the tracer's methods, and may throw. Such errors are ignored, because
 * they would otherwise make a committed write look as if it had failed.
 */
export function traced<T>(name: string, options: SpanOptions, work: (span?: Span) => Promise<T>): Promise<T> {
  const provider = globals[REGISTRY]?.trace;
  if (provider === undefined) return work();
  const { isRequest = false, isRoot: root = false, attributes = {} } = options;
  const kind = isRequest ? KIND.client : KIND.internal;
  let result: Promise<T> | undefined;
  quietly(() => {
    provider.getTracer("quorate").startActiveSpan(name, { kind, root, attributes }, (span) => {
      result = inSpan(guarded(span), work);
    });
  });
  return result ?? work();
}

async function inSpan<T>(span: Span, work: (span: Span) => Promise<T>): Promise<T> {
  try {
    return await work(span);
  } catch (error) {
    span.recordException(isError(error) ? error : "a value that is no Error was thrown");
    if (error instanceof QuorateError) {
      span.setAttributes({ "quorate.outcome": error.outcome });
      markFailed(span, error.code);
    } else markFailed(span, isError(error) ? error.name : "_OTHER");
    throw error;
  } finally {
    span.end();
  }
}

/** Returns a span whose methods never throw. */
function guarded(span: Span): Span {
  return {
    setAttributes: (attributes) => quietly(() => span.setAttributes(attributes)),
    addEvent: (name) => quietly(() => span.addEvent(name)),
    setStatus: (status) => quietly(() => span.setStatus(status)),
    recordException: (error) => quietly(() => span.recordException(error)),
    end: () => quietly(() => span.end()),
  };
}

export function quietly(call: () => unknown): void {
  try {
    call();
  } catch {
    // Losing a span is better than failing the call that it describes.
  }
}

/**
 * Gives a span the status `ERROR`.
 * @param type - The kind of error. Dashboards group by it, so it must come from a small set.
 */
export function markFailed(span: Span, type: string): void {
  span.setAttributes({ "error.type": type });
  span.setStatus({ code: STATUS_ERROR });
}
