/** The place in the status page, after the `#` of its address, so that links and the browser's history work. */

export interface StatusRoute {
  /** "" for the overview, `locks`, `transactions`, or the name of a group with keys or znodes. */
  readonly tab: string;
  /** The prefix or the parent that is listed. */
  readonly path?: string | undefined;
  /** The key or znode that is shown beside the list. */
  readonly chosen?: string | undefined;
}

export function currentRoute(): StatusRoute {
  const [tab = "", query] = location.hash.slice(1).split(/\?(.*)/s);
  const values = new URLSearchParams(query);
  return { tab, path: values.get("path") ?? undefined, chosen: values.get("chosen") ?? undefined };
}

export function linkTo({ tab, path, chosen }: StatusRoute): string {
  const query = String(new URLSearchParams({ ...(path && { path }), ...(chosen && { chosen }) }));
  return `#${tab}${query && `?${query.replaceAll("%2F", "/")}`}`;
}
