/** The gossip picture for a small cluster: a table with each node's whole member list. */

import type { MemberRecord } from "@quorate/gossip";
import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import { NodeButton } from "../../stage/node-button.tsx";
import type { StageProps } from "../display.ts";
import { Icon, type Mark } from "./marks.tsx";
import { type GossipView, recordOf } from "./view.ts";

interface ListsProps extends Pick<StageProps, "selected" | "onSelect"> {
  readonly frame: Frame<GossipView>;
}

const MARKS: Readonly<Record<MemberRecord["state"], Mark>> = {
  alive: "refuted",
  suspect: "suspect",
  dead: "dead",
  left: "dead",
};

export function Lists({ frame, selected, onSelect }: ListsProps): ComponentChildren {
  const { nodes } = frame;
  return (
    <div class="gossip lists">
      <table>
        <caption>Each row is the member list of a node. The numbers are incarnations.</caption>
        <thead>
          <tr>
            <td />
            {nodes.map(({ id }) => (
              <th key={id} scope="col">
                {id}
              </th>
            ))}
            <th scope="col">event</th>
          </tr>
        </thead>
        <tbody>
          {nodes.map(({ id, view, isPaused }) => (
            <tr key={id}>
              <th scope="row">
                <NodeButton id={id} selected={selected} onSelect={onSelect}>
                  {id}
                </NodeButton>
                {isPaused && <Marked mark="paused" text="paused" />}
              </th>
              {view === undefined ? (
                <td colSpan={nodes.length + 1}>down</td>
              ) : (
                <Row frame={frame} view={view} self={id} />
              )}
            </tr>
          ))}
        </tbody>
      </table>
      <Key hasCuts={frame.hasCuts} />
    </div>
  );
}

function Row(props: Pick<ListsProps, "frame"> & { readonly view: GossipView; readonly self: string }) {
  const { frame, view, self } = props;
  return (
    <>
      {frame.nodes.map(({ id }) => {
        const record = recordOf(view, id);
        const isCut = !frame.isLinked(self, id);
        return (
          <td key={id} class={id === self ? "own" : isCut ? "cut" : ""}>
            {record && <Marked mark={MARKS[record.state]} text={record.state} />}
            {record?.incarnation ?? "–"}
            {isCut && <span class="unseen">, link cut</span>}
          </td>
        );
      })}
      <td>{view.event === 0 ? "–" : view.event}</td>
    </>
  );
}

function Marked({ mark, text }: { readonly mark: Mark; readonly text: string }) {
  return (
    <>
      <Icon mark={mark} />
      <span class="unseen">{` ${text} `}</span>
    </>
  );
}

function Key({ hasCuts }: { readonly hasCuts: boolean }) {
  return (
    <p class="key">
      {(["alive", "suspect", "dead"] as const).map((state) => (
        <span key={state}>
          <Icon mark={MARKS[state]} />
          {state}
        </span>
      ))}
      {hasCuts && (
        <span>
          <i class="icon cut" />
          link cut
        </span>
      )}
    </p>
  );
}
