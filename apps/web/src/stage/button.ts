import type { NodeId } from "@quorate/kernel";

interface Button {
  readonly role: "button";
  readonly tabIndex: 0;
  readonly "aria-pressed": boolean;
  onClick(this: void): void;
  onKeyDown(this: void, event: KeyboardEvent): void;
}

/** The attributes that make the drawing of a node a button for mouse and keyboard. */
export function buttonOf(
  node: NodeId,
  isSelected: boolean,
  onSelect: (node: NodeId) => void,
): Button {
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
