/** Components that make a node in a picture selectable with the mouse and the keyboard. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { StageProps } from "../protocols/display.ts";

interface NodeButtonProps extends Pick<StageProps, "selected" | "onSelect"> {
  readonly id: NodeId;
  readonly class?: string;
  readonly children: ComponentChildren;
}

/** A button that selects a node. Without `onSelect` it renders as plain text. */
export function NodeButton(props: NodeButtonProps): ComponentChildren {
  const { id, selected, onSelect, children } = props;
  const shared = { class: props.class, "data-node": id, children };
  if (onSelect === undefined) return <span {...shared} />;
  return <button type="button" aria-pressed={id === selected} onClick={() => onSelect(id)} {...shared} />;
}

interface NodeLabelProps extends Pick<StageProps, "frame" | "selected" | "onSelect"> {
  readonly id: NodeId;
  /** The node's role. If the node has a fault, the fault is shown instead. */
  readonly role: string;
}

/** The name and the role of a node at the head of its line in a diagram. */
export function NodeLabel({ frame, role, ...button }: NodeLabelProps): ComponentChildren {
  const fault = frame.faultOf(button.id);
  return (
    <NodeButton {...button} class={fault === "" ? "node-label" : "node-label faulty"}>
      <b>{button.id}</b> <small>{fault || role}</small>
    </NodeButton>
  );
}

interface Button {
  readonly role: "button";
  readonly tabIndex: 0;
  readonly "aria-pressed": boolean;
  onClick(this: void): void;
  onKeyDown(this: void, event: KeyboardEvent): void;
}

/** The attributes that make a node in an SVG a button. */
export function buttonOf(node: NodeId, isSelected: boolean, onSelect: (node: NodeId) => void): Button {
  return {
    role: "button",
    tabIndex: 0,
    "aria-pressed": isSelected,
    onClick: () => onSelect(node),
    onKeyDown: (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      event.stopPropagation();
      onSelect(node);
    },
  };
}
