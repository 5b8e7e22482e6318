/** Filters of queries. */

import type { Name } from "../swim/member.ts";
import type { Wire } from "../wire.ts";
import type { QueryFilter, Tags } from "./messages.ts";

/**
 * Maximum total length of a query's filter expressions. Serf itself sends at most 1024 bytes of filters, and longer
 * ones could take too long to match.
 */
const MAX_LENGTH = 1024;

/** Whether a member matches all filters. An invalid filter matches no member. */
export function matchesFilters(filters: readonly QueryFilter[], name: Name, tags: Tags, wire: Wire): boolean {
  const lengths = filters.map((each) => (each.type === "tag" ? each.expression.length : 0));
  if (lengths.reduce((sum, length) => sum + length, 0) > MAX_LENGTH) return false;
  return filters.every((filter) => {
    switch (filter.type) {
      case "nodes":
        return filter.names.includes(name);
      case "tag":
        // As in Serf 0.9.4, the expression may match any part of the value, unlike a filter of `serf members`.
        return wire.find(filter.expression, tags[filter.tag] ?? "") === true;
      default:
        return false;
    }
  });
}
