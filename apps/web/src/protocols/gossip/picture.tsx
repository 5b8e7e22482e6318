/** Many nodes as a field beside the curve of the spread, or a few with their member lists. */

import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import type { StageProps } from "../display.ts";
import { Curve } from "./curve.tsx";
import { Field } from "./field.tsx";
import { Lists } from "./lists.tsx";
import { Icon } from "./marks.tsx";
import { countsOf, stancesOf, topicOf } from "./topic.ts";
import type { GossipView } from "./view.ts";

/** The most nodes of which all lists are legible. */
const FEW = 9;
/** From this width in pixels, the curve is beside the field. */
const WIDE = 560;
/** The height of a line of the legend, as in the style sheet. */
const LINE = 19;

export function GossipPicture(props: StageProps): ComponentChildren {
  const { width, height } = props;
  const frame = props.frame as Frame<GossipView>; // The frame is one of this display.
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

/** The legend of the field and of the curve. */
function Counts({ frame }: { readonly frame: Frame<GossipView> }): ComponentChildren {
  const topic = topicOf(frame);
  const counts = countsOf(frame);
  return (
    <p class="key counts">
      <b>{topic.type === "event" ? "Nodes" : `Nodes that list ${topic.node} as`}</b>
      {stancesOf(topic).map(([stance, text]) => (
        <span key={stance} data-stance={stance}>
          <Icon mark={stance} />
          {text}
          <b>{counts[stance].toLocaleString("en")}</b>
        </span>
      ))}
    </p>
  );
}
