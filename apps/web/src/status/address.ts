/**
 * The status page keeps its current location after the `#` of the URL, so that links and the browser's history work.
 */

export interface StatusRoute {
  /**
   * The open tab: "" for the overview, `locks`, `jobs`, or the name of a replication group that holds keys or
   * znodes.
   */
  readonly tab: string;
  /** The etcd key prefix or the parent znode whose entries are listed. */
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
