/** The headings of tables with a row for each node. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

/** The first row. */
export function ColumnHeadings({
  columns,
}: {
  readonly columns: readonly (string | number)[];
}): ComponentChildren {
  return (
    <thead>
      <tr>
        <th scope="col">
          <span class="unseen">Node</span>
        </th>
        {columns.map((column) => (
          <th key={column} scope="col">
            {column}
          </th>
        ))}
      </tr>
    </thead>
  );
}

/** The first cell of a node's row: a button if the node can be selected. */
export function NodeHeading({
  id,
  onSelect,
}: {
  readonly id: NodeId;
  readonly onSelect: ((node: NodeId) => void) | undefined;
}): ComponentChildren {
  return (
    <th scope="row">
      {onSelect === undefined ? (
        id
      ) : (
        <button type="button" class="plain" onClick={() => onSelect(id)}>
          {id}
        </button>
      )}
    </th>
  );
}
