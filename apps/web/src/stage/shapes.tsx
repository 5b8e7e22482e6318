/** The shapes that stand for messages. The pictures and their legends all use the same ones. */

import type { ComponentChildren } from "preact";

import type { Display, MessageKind, Messages } from "../protocols/display.ts";

/** A position in pixels. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

interface ShapeProps {
  readonly kind: MessageKind;
  readonly isReply: boolean;
  readonly at: Point;
  readonly size: number;
}

/** Diamonds for elections, squares for data, circles for heartbeats, triangles for others. Replies are hollow. */
function Shape({ kind, isReply, at: { x, y }, size }: ShapeProps): ComponentChildren {
  const name = `shape ${kind}${isReply ? " reply" : ""}`;
  if (kind === "heartbeat") return <circle class={name} cx={x} cy={y} r={size * 0.7} />;
  if (kind === "data") {
    const side = size * 1.7;
    return <rect class={name} x={x - side / 2} y={y - side / 2} width={side} height={side} rx={size / 4} />;
  }
  const high = size * 1.25;
  const path =
    kind === "vote"
      ? `M${x} ${y - high}L${x + high} ${y}L${x} ${y + high}L${x - high} ${y}Z`
      : `M${x} ${y - high}L${x + high} ${y + size}L${x - high} ${y + size}Z`;
  return <path class={name} d={path} />;
}

interface MessageProps extends Pick<ShapeProps, "at" | "size"> {
  readonly display: Display;
  readonly message: unknown;
}

export function MessageShape({ display, message, ...place }: MessageProps): ComponentChildren {
  const messages = display.messages!;
  return <Shape kind={messages.kindOf(message)} isReply={messages.isReply(message)} {...place} />;
}

export function Cross({ at: { x, y }, size }: Pick<ShapeProps, "at" | "size">): ComponentChildren {
  const path = `M${x - size} ${y - size}l${2 * size} ${2 * size}m0 ${-2 * size}l${-2 * size} ${2 * size}`;
  return <path class="cross" d={path} />;
}

/**
 * The legend that explains the shape of each kind of message in a protocol.
 * @param kinds - The kinds of messages of a protocol.
 */
export function Legend({ kinds }: { readonly kinds: Messages["legend"] }): ComponentChildren {
  const at = { x: 9, y: 9 };
  return (
    <p class="legend">
      {kinds.map(([kind, text]) => (
        <span key={kind}>
          <svg viewBox="0 0 18 18" aria-hidden="true">
            <Shape kind={kind} isReply={false} at={at} size={6} />
          </svg>
          {text}
        </span>
      ))}
      <span>
        <svg viewBox="0 0 18 18" aria-hidden="true">
          <Shape kind="data" isReply at={at} size={6} />
        </svg>
        reply (outlined)
      </span>
    </p>
  );
}
