/**
 * A table that compares what each server keeps with last-write-wins timestamps and with siblings. Each row has buttons
 * to write and to send.
 */

import { type Copy, isSame, VALUES, type Write } from "@quorate/subjects/vector-clocks";
import type { ComponentChildren } from "preact";

import type { Frame, FrameNode } from "../../play/frame.ts";
import { NodeButton } from "../../stage/node-button.tsx";
import type { StageProps } from "../display.ts";

type StoresProps = Pick<StageProps, "selected" | "onSelect" | "onAsk"> & { readonly frame: Frame<Copy> };

export function Stores(props: StoresProps): ComponentChildren {
  const { frame, selected, onSelect, onAsk } = props;
  return (
    <table class="stores">
      <thead>
        <tr>
          <th scope="col" colSpan={onAsk === undefined ? 1 : 2}>
            Server
          </th>
          <th scope="col">By timestamp</th>
          <th scope="col">Siblings</th>
        </tr>
      </thead>
      <tbody>
        {frame.nodes.map((node) => (
          <tr key={node.id}>
            <th scope="row">
              <NodeButton id={node.id} selected={selected} onSelect={onSelect}>
                {node.id}
              </NodeButton>
            </th>
            {onAsk !== undefined && <Requests frame={frame} node={node} onAsk={onAsk} />}
            {node.view === undefined ? (
              <td colSpan={2} class="fault">
                down
              </td>
            ) : (
              <Values copy={node.view} isPaused={node.isPaused} />
            )}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

interface RequestsProps extends Required<Pick<StoresProps, "frame" | "onAsk">> {
  readonly node: FrameNode<Copy>;
}

function Requests({ frame, node: { id, view }, onAsk }: RequestsProps): ComponentChildren {
  const write = (): void => {
    const writes = frame.operations.filter(({ text }) => text.startsWith("write"));
    onAsk(id, ["write", VALUES[writes.length % VALUES.length]!]);
  };
  const disabled = view === undefined;
  return (
    <td class="requests">
      <button type="button" disabled={disabled} onClick={write}>
        Write<span class="unseen">{` at ${id}`}</span>
      </button>
      {frame.nodes
        .filter((other) => other.id !== id)
        .map(({ id: to }) => (
          <button
            key={to}
            type="button"
            class={frame.isCut(id, to) ? "cut" : ""}
            title={`${id} sends its copy to ${to}`}
            disabled={disabled}
            onClick={() => onAsk(id, ["send", to])}
          >
            <span class="unseen">{`Send ${id}`}</span>
            {`→${to}`}
            {frame.isCut(id, to) && <span class="unseen">, link cut</span>}
          </button>
        ))}
    </td>
  );
}

function Values({ copy, isPaused }: { copy: Copy; isPaused: boolean }): ComponentChildren {
  const { latest, siblings } = copy;
  return (
    <>
      <td>
        {latest === undefined ? (
          "–"
        ) : (
          <span class="value">
            {latest.value} <small>{`${latest.wallMs} ms`}</small>
          </span>
        )}
        {lostOf(copy).map((write) => (
          <del key={write.node} class="value">
            {write.value} <small>{`${write.wallMs} ms, lost`}</small>
          </del>
        ))}
      </td>
      <td>
        {siblings.values.length === 0 && "–"}
        {siblings.values.map(({ node, value }) => (
          <span key={node} class="value">
            {value} <small>{`by ${node}`}</small>
          </span>
        ))}
        {isPaused && <span class="fault"> paused</span>}
      </td>
    </>
  );
}

/**
 * Returns the writes that last-write-wins has lost. Each was dropped in favour of a higher timestamp, although no write
 * that knew of it had replaced it.
 */
export function lostOf({ latest, siblings }: Copy): readonly Write[] {
  return siblings.values.filter((write) => !isSame(write, latest!));
}

/**
 * Whether clock skew has picked the wrong winner: the greatest timestamp belongs to a write that a causally later one
 * has replaced.
 */
export function isSkewed(copy: Copy): boolean {
  return copy.latest !== undefined && lostOf(copy).length === copy.siblings.values.length;
}
