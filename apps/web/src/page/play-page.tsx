/** The page on which a cluster runs and can be disturbed. */

import type { NodeId } from "@quorate/kernel";
import type { Action } from "@quorate/lab";
import type { ComponentChildren } from "preact";

import type { Session } from "../play/session.ts";
import type { Operation } from "../protocols/display.ts";
import { Lanes } from "../stage/lanes.tsx";
import { Ring } from "../stage/ring.tsx";
import { rolesOf } from "../stage/roles.ts";
import { Legend } from "../stage/shapes.tsx";
import { Acts, linkActions } from "./acts.tsx";
import { Controls } from "./controls.tsx";
import { Events, Goals } from "./story.tsx";

/** The period of the space-time diagram. */
const SPAN_MS = 600;
/** It has a line for each node, so it is only for small clusters. */
const LANES = 9;

export interface PlayPageProps {
  readonly session: Session;
  readonly isPlaying: boolean;
  readonly speed: number;
  readonly selected: NodeId | undefined;
  readonly onPlay: () => void;
  readonly onSpeed: (speed: number) => void;
  readonly onSeek: (ms: number) => void;
  readonly onStep: () => void;
  readonly onSelect: (node: NodeId) => void;
  readonly onAct: (...actions: readonly Action[]) => void;
  readonly onOperate: (operation: Operation, node: NodeId) => void;
  readonly onAsk: (node: NodeId, words: readonly string[]) => void;
}

export function PlayPage(props: PlayPageProps): ComponentChildren {
  const { session, selected, onSelect, onAct, onSeek } = props;
  const { display, frame, nowMs } = session;
  const { finding } = frame;
  const headline =
    finding === undefined
      ? display.headline(frame)
      : ({
          text: `${finding.invariant} is violated`,
          explanation: finding.text,
          tone: "bad",
        } as const);
  const Panel = display.panel;
  const Stage = display.stage ?? Ring;
  const fromMs = Math.max(0, nowMs - SPAN_MS);
  return (
    <main class="play">
      <div class={`headline ${headline.tone}`} aria-live="polite">
        <h1>{headline.text}</h1>
        <p>
          {headline.explanation}{" "}
          {finding !== undefined && <a href={`#run/${session.line}`}>What led to this?</a>}
        </p>
      </div>
      <section class="card stage" aria-label="Cluster">
        <Stage
          frame={frame}
          display={display}
          selected={selected}
          onSelect={onSelect}
          onLink={(a, b) => onAct(...linkActions(frame, a, b))}
          onAsk={props.onAsk}
          onAct={onAct}
        />
        <Legend kinds={display.kinds} />
        <Acts {...props} frame={frame} display={display} />
      </section>
      <div class="side">
        <Goals display={display} reached={session.goalsReached} />
        {Panel && <Panel frame={frame} onSelect={onSelect} />}
        <Events frame={frame} onSeek={onSeek} />
      </div>
      <section class="card time" aria-label="Time">
        <Controls {...props} />
        {frame.nodes.length <= LANES && (
          <Lanes
            frame={frame}
            display={display}
            roles={rolesOf(session.recording, display, fromMs, nowMs)}
            spanMs={SPAN_MS}
          />
        )}
      </section>
    </main>
  );
}
