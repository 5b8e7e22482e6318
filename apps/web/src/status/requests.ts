/** Sends requests to the node that served the page: operator actions, and queries for a service's data ("views"). */

import type { Details, Listing, LockListing } from "@quorate/service/view-responses";
import { useEffect, useState } from "preact/hooks";

import { type RequestHeaders, useHeaders } from "./credentials.ts";

export interface Refusal {
  readonly error: string;
  /**
   * The kind of refusal. `forbidden` means that the operator token is needed. `login` and `permission` mean that the
   * reader must sign in to the service.
   */
  readonly code?: string;
}

export type Answer<T> =
  | { readonly value: T; readonly refusal?: undefined }
  | { readonly value?: undefined; readonly refusal: Refusal };

/** The response type of each query that a service offers to the status page, by the query's name. */
interface ViewResponses {
  readonly list: Listing;
  readonly details: Details;
  readonly locks: LockListing;
}

const TIMEOUT_MS = 15_000;

/**
 * Posts JSON to the node. A failure is returned as a refusal instead of being thrown.
 * @param read - Reads a successful response. By default it is parsed as JSON.
 */
export async function post<T>(
  path: string,
  body: object,
  headers: RequestHeaders,
  // The cast is safe because the page and the node that serves it come from the same build.
  read: (response: Response) => Promise<T> = (response) => response.json() as Promise<T>,
  signal: AbortSignal | null = null,
): Promise<Answer<T>> {
  try {
    const response = await fetch(path, {
      method: "POST",
      headers: { ...headers, "Content-Type": "application/json" },
      body: JSON.stringify(body),
      signal,
    });
    if (response.ok) return { value: await read(response) };
    return { refusal: (await response.json()) as Refusal };
  } catch {
    return { refusal: { error: "this node does not answer" } };
  }
}

/** Repeats a request while the page is visible, as {@link useRepeated} does. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- The caller knows the response at its path.
export function usePolled<T>(
  path: string,
  body: object,
  headers: RequestHeaders,
  pauseMs: number,
): Answer<T> | undefined {
  const load = (signal: AbortSignal) => post<T>(path, body, headers, undefined, signal);
  return useRepeated(JSON.stringify([path, body, headers]), load, pauseMs);
}

/**
 * Calls `load` again and again while the page is visible, and returns the latest answer. It returns undefined until the
 * first answer arrives.
 * @param request - A text that changes whenever `load` would ask for something else.
 */
export function useRepeated<T>(
  request: string,
  load: (signal: AbortSignal) => Promise<Answer<T>>,
  pauseMs: number,
): Answer<T> | undefined {
  const [latest, setLatest] = useState<{ readonly request: string; readonly answer: Answer<T> }>();
  useEffect(() => {
    let isCurrent = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const poll = async (): Promise<void> => {
      const answer = document.hidden ? undefined : await load(AbortSignal.timeout(TIMEOUT_MS));
      if (!isCurrent) return;
      if (answer !== undefined) setLatest({ request, answer });
      // Stop polling after `forbidden`. Only a different token can change that answer, and entering one restarts the
      // polling.
      if (answer?.refusal?.code !== "forbidden") timer = setTimeout(() => void poll(), pauseMs);
    };
    void poll();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [request]);
  return latest?.request === request ? latest.answer : undefined;
}

/**
 * Repeatedly sends a replication group the query `name` with the reader's credentials, and returns the latest answer.
 */
export function useView<Name extends keyof ViewResponses>(
  group: string,
  name: Name,
  body: object,
): Answer<ViewResponses[Name]> | undefined {
  return usePolled(`/views/${group}/${name}`, body, useHeaders(group), 1000);
}
