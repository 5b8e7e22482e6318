/**
 * The gossip picture. A large cluster is a grid of nodes beside a chart of the spread, and a small one is a table of
 * member lists.
 */

import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import type { StageProps } from "../display.ts";
import { Curve } from "./curve.tsx";
import { Field } from "./field.tsx";
import { Lists } from "./lists.tsx";
import { Icon } from "./marks.tsx";
import { countsOf, beliefsOf, topicOf } from "./topic.ts";
import type { GossipView } from "./view.ts";

/** The largest cluster whose member lists are still legible as a table. */
const FEW = 9;
/** From this width in pixels, the chart is beside the grid instead of below it. */
const WIDE = 560;
/** The height in pixels of one line of the legend. It must match the style sheet. */
const LINE = 19;

export function GossipPicture(props: StageProps): ComponentChildren {
  const { width, height } = props;
  const frame = props.frame as Frame<GossipView>; // Safe: the page passes only this display's frames.
  if (frame.nodes.length <= FEW) return <Lists {...props} frame={frame} />;
  const isWide = width >= WIDE;
  const curve = isWide
    ? { width: Math.round(width * 0.38), height: Math.min(280, height - 6 * LINE) }
    : { width, height: Math.round(Math.max(84, height * 0.3)) };
  const field = isWide
    ? { width: width - curve.width - LINE, height }
    : { width, height: height - curve.height - 3 * LINE };
  return (
    <div class={`gossip ${isWide ? "wide" : "narrow"}`}>
      <Field {...props} {...field} frame={frame} />
      <div>
        <Counts frame={frame} />
        <Curve {...curve} frame={frame} />
      </div>
    </div>
  );
}

/** The legend for both the grid and the chart, with the current number of nodes for each symbol. */
function Counts({ frame }: { readonly frame: Frame<GossipView> }): ComponentChildren {
  const topic = topicOf(frame);
  const counts = countsOf(frame);
  return (
    <p class="key counts">
      <b>{topic.type === "event" ? "Nodes" : `Nodes that list ${topic.node} as`}</b>
      {beliefsOf(topic).map(([belief, text]) => (
        <span key={belief} data-belief={belief}>
          <Icon mark={belief} />
          {text}
          <b>{counts[belief].toLocaleString("en")}</b>
        </span>
      ))}
    </p>
  );
}
