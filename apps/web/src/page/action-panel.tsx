/** The buttons that send client operations and inject faults. */

import type { NodeId } from "@quorate/kernel";
import type { Action } from "@quorate/lab";
import type { ComponentChildren } from "preact";

import { reconnecting, toggling } from "../play/cuts.ts";
import type { Frame } from "../play/frame.ts";
import { repairsOf } from "../play/repairs.ts";
import type { ActionButton, Display, Operation } from "../protocols/display.ts";

/** The largest cluster for which the page shows a button for each link and a line for each node. */
export const FEW_NODES = 9;

interface Props {
  readonly frame: Frame;
  readonly display: Display;
  readonly selected: NodeId | undefined;
  readonly onOperate: (operation: Operation, node: NodeId) => void;
  readonly onAct: (...actions: readonly Action[]) => void;
  readonly onButton: (button: ActionButton) => void;
}

export function ActionPanel(props: Props): ComponentChildren {
  const { frame, display, selected, onOperate, onButton } = props;
  const target = targetOf(frame, display, selected);
  return (
    <div class="acts">
      <div class="buttons" role="group" aria-label="Clients and repairs">
        {display.operations.map((operation) => (
          <button
            key={operation.label}
            type="button"
            id={operation.label.toLowerCase().replaceAll(" ", "-")}
            title={`${operation.hint}. Key: ${operation.key}`}
            disabled={target === undefined}
            onClick={() => target !== undefined && onOperate(operation, target)}
          >
            {operation.label}
          </button>
        ))}
        <ActionButtons buttons={buttonsOf(frame, display, selected)} onButton={onButton} />
      </div>
      {selected === undefined ? (
        <p class="hint">Click a node to crash it, pause it or cut it off.</p>
      ) : (
        <NodeFaults {...props} selected={selected} />
      )}
    </div>
  );
}

function ActionButtons({ buttons, onButton }: Pick<Props, "onButton"> & { readonly buttons: readonly ActionButton[] }) {
  return buttons.map((button) => (
    <button
      key={button.key}
      type="button"
      id={`act-${button.key}`}
      title={button.hint === undefined ? `Key: ${button.key}` : `${button.hint}. Key: ${button.key}`}
      disabled={button.actions.length === 0}
      onClick={() => onButton(button)}
    >
      {button.label}
    </button>
  ));
}

function NodeFaults({ frame, selected, onAct, onButton }: Props & { readonly selected: NodeId }): ComponentChildren {
  return (
    <div class="buttons node-acts" role="group" aria-label={`Faults of ${selected}`}>
      <strong>{selected}</strong>
      <ActionButtons buttons={faultButtonsOf(frame, selected)} onButton={onButton} />
      <span class="links">
        {frame.nodes
          .filter(({ id }) => id !== selected && frame.nodes.length <= FEW_NODES)
          .map(({ id }) => {
            const isCut = !frame.isLinked(selected, id);
            return (
              <button
                key={id}
                type="button"
                class="link-button"
                aria-pressed={isCut}
                title={`${isCut ? "Repair" : "Cut"} the link to ${id}`}
                onClick={() => onAct(...linkActions(frame, selected, id))}
              >
                <span class="unseen">Cut the link to </span>
                <span aria-hidden="true">{isCut ? "✕ " : "– "}</span>
                {id}
              </button>
            );
          })}
      </span>
    </div>
  );
}

/** The node that receives the next operation. */
export function targetOf(frame: Frame, display: Display, selected: NodeId | undefined): NodeId | undefined {
  const isRunning = frame.running.some(({ id }) => id === selected);
  return isRunning ? display.target(frame, selected) : display.target(frame);
}

/** Returns the buttons that act on the whole cluster, other than those for client operations. */
export function buttonsOf(frame: Frame, display: Display, selected: NodeId | undefined): readonly ActionButton[] {
  const hint = "Restarts and resumes all nodes, and repairs all links and disks";
  const repair = { label: "Repair all", key: "h", hint, actions: repairsOf(frame) };
  return [...(display.buttons?.(frame, selected) ?? []), repair];
}

/** Returns the fault buttons for one node. A button has no actions if its fault is not possible now. */
export function faultButtonsOf(frame: Frame, node: NodeId): readonly ActionButton[] {
  const { view, isPaused, isStalled } = frame.node(node);
  const isUp = view !== undefined;
  return [
    isUp
      ? { label: "Crash", key: "c", actions: [{ type: "crash", node }] }
      : { label: "Restart", key: "c", actions: [{ type: "start", node }] },
    isPaused
      ? { label: "Resume", key: "p", actions: [{ type: "resume", node }] }
      : { label: "Pause", key: "p", actions: isUp ? [{ type: "pause", node }] : [] },
    isStalled
      ? { label: "Repair disk", key: "d", actions: [{ type: "release", node }] }
      : { label: "Stall disk", key: "d", actions: [{ type: "stall", node }] },
    frame.isIsolated(node)
      ? { label: "Reconnect", key: "i", actions: reconnecting(frame.cuts, node) }
      : { label: "Isolate", key: "i", actions: [{ type: "partition", way: "both", side: [node] }] },
  ];
}

/** Returns the actions that cut the link between two nodes, or repair it if it is already cut. */
export function linkActions(frame: Frame, a: NodeId, b: NodeId): readonly Action[] {
  return toggling(
    frame.cuts,
    frame.nodes.map(({ id }) => id),
    a,
    b,
  );
}
