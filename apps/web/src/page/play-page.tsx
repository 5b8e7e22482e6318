/** The layout of the Play view, where the reader watches a cluster and injects faults. */

import type { NodeId } from "@quorate/kernel";
import type { Action } from "@quorate/lab";
import type { ComponentChildren } from "preact";

import type { Flight } from "../play/recording.ts";
import type { Session } from "../play/session.ts";
import type { ActionButton, Headline, Operation } from "../protocols/display.ts";
import { Lanes } from "../stage/lanes.tsx";
import { Picture } from "../stage/picture.tsx";
import { rolesOf } from "../stage/roles.ts";
import { ActionPanel, FEW_NODES, linkActions } from "./action-panel.tsx";
import { Controls } from "./controls.tsx";
import { LatestMessages, OpenMessage } from "./messages.tsx";
import type { Player } from "./player.ts";
import { Events, Goals } from "./commentary.tsx";

/** How much virtual time the space-time diagram shows. */
const SPAN_MS = 600;

interface PlayPageProps {
  readonly session: Session;
  readonly player: Player;
  readonly selected: NodeId | undefined;
  readonly onSelect: (node: NodeId) => void;
  readonly onAct: (...actions: readonly Action[]) => void;
  readonly onButton: (button: ActionButton) => void;
  readonly onOperate: (operation: Operation, node: NodeId) => void;
  readonly onAsk: (node: NodeId, words: readonly string[]) => void;
  /** The message that is open. `onOpen` is called with `undefined` to close it. */
  readonly opened: Flight | undefined;
  readonly onOpen: (flight: Flight | undefined) => void;
  readonly onDrop: (flight: Flight) => void;
}

export function PlayPage(props: PlayPageProps): ComponentChildren {
  const { session, player, selected, onSelect, onAct, onAsk, opened, onOpen, onDrop } = props;
  const { display, frame, nowMs } = session;
  const { finding } = frame;
  const headline: Headline =
    finding === undefined
      ? display.headline(frame)
      : {
          text: `${finding.invariant} is violated`,
          explanation: `A rule that must always hold is broken: ${finding.text}.`,
          tone: "bad",
        };
  const Panel = display.panel;
  return (
    <main class="screen play">
      <div class="first">
        <div class={`headline ${headline.tone}`} aria-live="polite">
          <h1>{headline.text}</h1>
          <p>
            {headline.explanation} {finding !== undefined && <a href={`#run/${session.line}`}>What led to this?</a>}
          </p>
        </div>
        <section class="card stage" aria-label="Cluster">
          <Picture
            frame={frame}
            display={display}
            selected={selected}
            onSelect={onSelect}
            onLink={(a, b) => onAct(...linkActions(frame, a, b))}
            onAsk={onAsk}
            onAct={onAct}
            onOpen={onOpen}
          />
          {opened !== undefined && (
            <OpenMessage
              session={session}
              flight={opened}
              onDrop={() => onDrop(opened)}
              onClose={() => onOpen(undefined)}
            />
          )}
          <ActionPanel {...props} frame={frame} display={display} />
        </section>
        <Controls player={player} />
      </div>
      <div class="side">
        <Goals display={display} reached={session.goalsReached} />
        {Panel && <Panel frame={frame} />}
        <Events frame={frame} onSeek={(ms) => player.seek(ms)} />
        <LatestMessages session={session} selected={selected} onOpen={onOpen} />
      </div>
      {display.face !== undefined && frame.nodes.length <= FEW_NODES && (
        <section class="card below" aria-label="Messages over time">
          <h2>{`Messages of the last ${SPAN_MS} ms`}</h2>
          <Lanes
            frame={frame}
            display={display}
            roles={rolesOf(session.recording, display, Math.max(0, nowMs - SPAN_MS), nowMs)}
            spanMs={SPAN_MS}
          />
        </section>
      )}
    </main>
  );
}
