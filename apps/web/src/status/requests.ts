/** Operations and views of the node that served the page. */

import type { Details, Listing, LockListing } from "@quorate/service/things";
import { useEffect, useState } from "preact/hooks";

import { type RequestHeaders, useHeaders } from "./credentials.ts";

export interface Refusal {
  readonly error: string;
  /** `forbidden` asks for the operator token, `login` and `permission` for a login at the service. */
  readonly code?: string;
}

export type Answer<T> =
  | { readonly value: T; readonly refusal?: undefined }
  | { readonly value?: undefined; readonly refusal: Refusal };

/** By the name of the view. */
interface ViewResponses {
  readonly list: Listing;
  readonly details: Details;
  readonly locks: LockListing;
}

const TIMEOUT_MS = 15_000;

/** @param read - Reads a successful response. Default: as JSON. */
export async function post<T>(
  path: string,
  body: object,
  headers: RequestHeaders,
  // The page and the node are of one build.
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

/** The latest answer to a request that is repeated while the page is visible; undefined before the first. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- The caller knows the response at its path.
export function usePolled<T>(
  path: string,
  body: object,
  headers: RequestHeaders,
  pauseMs: number,
): Answer<T> | undefined {
  const request = JSON.stringify([path, body, headers]);
  const [latest, setLatest] = useState<{ readonly request: string; readonly answer: Answer<T> }>();
  useEffect(() => {
    let isCurrent = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const poll = async (): Promise<void> => {
      const answer = document.hidden
        ? undefined
        : await post<T>(path, body, headers, undefined, AbortSignal.timeout(TIMEOUT_MS));
      if (!isCurrent) return;
      if (answer !== undefined) setLatest({ request, answer });
      // Only another token changes this answer.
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

/** The latest answer of a view of a group, with the reader's credentials. */
export function useView<Name extends keyof ViewResponses>(
  group: string,
  name: Name,
  body: object,
): Answer<ViewResponses[Name]> | undefined {
  return usePolled(`/views/${group}/${name}`, body, useHeaders(group), 1000);
}
