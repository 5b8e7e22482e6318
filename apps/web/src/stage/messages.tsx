/** Draws the messages in flight, each with its shape and its label. A click on one opens it. */

import type { ComponentChildren } from "preact";

import type { Travelling } from "../play/frame.ts";
import type { StageProps } from "../protocols/display.ts";
import { Cross, MessageShape, type Point } from "./shapes.tsx";

interface MessagesProps extends Pick<StageProps, "frame" | "display" | "onOpen"> {
  /** Returns where a message is in the picture. */
  readonly placeOf: (travelling: Travelling) => Point;
  /** The width of the area within which the labels have to stay. */
  readonly width: number;
}

/** The approximate width of a label's character, and a label's height, in pixels. */
const CHARACTER = 6.2;
const HEIGHT = 16;

export function Messages({ frame, display, onOpen, placeOf, width }: MessagesProps): ComponentChildren {
  const labels: (Point & { readonly half: number })[] = [];
  const drawn = frame.travelling.map((travelling, i) => {
    const { flight, part } = travelling;
    const at = placeOf(travelling);
    const [text] = display.explain(flight.message);
    const half = (text.length * CHARACTER) / 2 + 4;
    const x = Math.max(half, Math.min(width - half, at.x));
    const y = at.y - HEIGHT;
    // Messages that leave a node together start at the same place. Each gets its label as soon as there is room.
    const hasRoom = labels.every(
      (other) => Math.abs(other.x - x) > other.half + half || Math.abs(other.y - y) > HEIGHT,
    );
    if (hasRoom) labels.push({ x, y, half });
    return (
      <g
        key={i}
        class={onOpen ? "message active" : "message"}
        data-message={`${flight.from}>${flight.to}`}
        aria-hidden="true"
        // A moving message may be gone by the time the button is released, so pressing it is enough.
        onPointerDown={() => onOpen?.(flight)}
      >
        <circle class="target" cx={at.x} cy={at.y} r={14} />
        {flight.arrivesMs === undefined && part > 0.7 ? (
          <Cross at={at} size={5} />
        ) : (
          <MessageShape display={display} message={flight.message} at={at} size={6} />
        )}
        {hasRoom && (
          <g class="caption" transform={`translate(${x} ${y})`}>
            <rect x={-half} y={-HEIGHT / 2} width={2 * half} height={HEIGHT} rx={5} />
            <text y={4}>{text}</text>
          </g>
        )}
      </g>
    );
  });
  // Draw the earlier messages last, because they are the ones that got a label, and it should be on top.
  return drawn.toReversed();
}
