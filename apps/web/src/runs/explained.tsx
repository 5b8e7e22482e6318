/**
 * Shows a violated invariant and the steps that led to it. The reader can switch to the same run without the planted
 * bug.
 */

import type { NodeId } from "@quorate/kernel";
import { effectTexts, eventText, type TraceEvent } from "@quorate/lab";
import type { ComponentChildren } from "preact";

import { CauseList } from "./cause-list.tsx";
import type { Explanation } from "./explanation.ts";

/** At most this many steps are listed, because more would not explain anything. A shrunk run has fewer. */
const MOST = 60;

export function Verdict({ finding, sentence }: Explanation): ComponentChildren {
  return (
    <div class={finding === undefined ? "headline good" : "headline bad"}>
      <h1>{finding === undefined ? "Every invariant held" : `${finding.invariant} is violated`}</h1>
      <p>
        {sentence !== undefined && `The rule: ${sentence}. `}
        {finding !== undefined && <span class="broken">{`At ${finding.atMs} ms: ${finding.text}.`}</span>}
      </p>
    </div>
  );
}

interface CausesProps {
  readonly explanation: Explanation;
  readonly nodes: readonly NodeId[];
  readonly isWithoutBug: boolean;
  readonly selected: TraceEvent | undefined;
  readonly onSelect: (event: TraceEvent) => void;
  readonly onWithoutBug: (isWithoutBug: boolean) => void;
  readonly onShrink: () => void;
}

export function Causes(props: CausesProps): ComponentChildren {
  const { explanation, nodes, isWithoutBug, selected, onSelect, onWithoutBug, onShrink } = props;
  const { finding, correct } = explanation;
  const causes = isWithoutBug ? correct!.causes : explanation.causes;
  const events = causes.slice(-MOST);
  const different = correct?.firstDifferent[isWithoutBug ? 1 : 0];
  return (
    <section class="card explanation" aria-label="Causes">
      <div class="buttons">
        {correct !== undefined &&
          [false, true].map((each) => (
            <button key={each} type="button" aria-pressed={each === isWithoutBug} onClick={() => onWithoutBug(each)}>
              {each ? "Without the bug" : "With the bug"}
            </button>
          ))}
        {finding !== undefined && (
          <button type="button" id="shrink" title="Looks for a smaller run" onClick={onShrink}>
            Shrink
          </button>
        )}
      </div>
      <h2>
        {titleOf(explanation, isWithoutBug)}
        {causes.length > MOST && `; the last ${MOST} steps`}
      </h2>
      <CauseList
        events={events}
        nodes={nodes.filter((id) => events.some(({ node, from }) => node === id || from === id))}
        differsFrom={correct?.firstDifferent[0].step}
        selected={selected}
        onSelect={onSelect}
      />
      <div class="step-card" role="group" aria-label="Step" aria-live="polite" tabIndex={0}>
        {selected !== undefined && <Step title="The selected step" event={selected} />}
        {selected === undefined && different !== undefined && (
          <Step title="The first step that the bug changes" event={different} />
        )}
        <p class="hint">
          Select a step to see its moment and its effects. A message after <code>-&gt;</code> waits for the disk, one
          after <code>~&gt;</code> does not.
          {correct !== undefined && " Hollow steps are in both runs."}
        </p>
      </div>
    </section>
  );
}

function titleOf({ causes, steps, correct }: Explanation, isWithoutBug: boolean): string {
  if (causes.length === 0) return `${steps} steps are too many to be traced`;
  if (!isWithoutBug) return `${causes.length} of ${steps} steps led to this`;
  return `Without the bug, ${correct!.isFixed ? "every invariant holds" : "an invariant is violated, too"}`;
}

function Step({ title, event }: { readonly title: string; readonly event: TraceEvent }) {
  return (
    <>
      <b>{title}</b>
      <p>{`${event.atMs} ms: ${eventText(event)}`}</p>
      <ul>
        {effectTexts(event.effects, true).map((text, i) => (
          <li key={i}>{text}</li>
        ))}
        {event.state !== undefined && <li>{`= ${event.state}`}</li>}
      </ul>
    </>
  );
}
