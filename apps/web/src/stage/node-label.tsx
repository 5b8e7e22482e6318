/** The name and the role of a node at the head of its line in a diagram. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { StageProps } from "../protocols/display.ts";

interface NodeLabelProps extends Pick<StageProps, "frame" | "selected" | "onSelect"> {
  readonly id: NodeId;
  /** Shown unless the node has a fault. */
  readonly role: string;
}

/** A button if nodes can be selected. */
export function NodeLabel({
  frame,
  id,
  role,
  selected,
  onSelect,
}: NodeLabelProps): ComponentChildren {
  const fault = frame.faultOf(id);
  const shared = {
    class: `node-label${fault === "" ? "" : " faulty"}`,
    "data-node": id,
    children: [<b key="id">{id}</b>, " ", <small key="role">{fault || role}</small>],
  };
  if (onSelect === undefined) return <span {...shared} />;
  return (
    <button type="button" aria-pressed={id === selected} onClick={() => onSelect(id)} {...shared} />
  );
}
