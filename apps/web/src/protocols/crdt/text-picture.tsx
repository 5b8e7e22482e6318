/**
 * The picture of the text CRDT. Each replica has an input field to type into, and shows its items and its state vector.
 */

import { type Item, wordsOf } from "@quorate/subjects/crdt-text";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

import type { FrameNode } from "../../play/frame.ts";
import type { StageProps } from "../display.ts";
import { Replicas, type Versioned } from "./replicas.tsx";
import { changeOf, idBefore, moved } from "./typing.ts";

export interface TextView extends Versioned {
  readonly updates: number;
  readonly text: string;
  /** The CRDT's items (runs of characters, including deleted ones), in text order. */
  readonly items: readonly Item[];
  /** The number of tombstones that are left out of `items`. */
  readonly omitted: number;
}

export function TextPicture(props: StageProps): ComponentChildren {
  const onAsk = props.frame.finding === undefined ? props.onAsk : undefined;
  return (
    <Replicas<TextView>
      {...props}
      vectorName="state vector"
      value={(node) => <Field node={node} onAsk={onAsk} />}
      metadata={(view) => <Items {...view} />}
    />
  );
}

interface FieldProps {
  readonly node: FrameNode<TextView>;
  readonly onAsk: StageProps["onAsk"];
}

/**
 * A replica's input field. Each change becomes an edit request to the replica, and the field always shows the replica's
 * text.
 */
function Field({ node: { id, view, isPaused }, onAsk }: FieldProps): ComponentChildren {
  const ref = useRef<HTMLInputElement>(null);
  const text = view?.text ?? "";
  // Set the text by hand, because the `value` attribute would move the caret to the end on each remote update.
  useLayoutEffect(() => {
    const field = ref.current!;
    const { value, selectionStart, selectionEnd } = field;
    if (value === text) return;
    const change = changeOf(value, text);
    field.value = text;
    if (field !== document.activeElement) return;
    field.setSelectionRange(moved(selectionStart!, change), moved(selectionEnd!, change));
  });
  const isOpen = onAsk !== undefined && view !== undefined && !isPaused;
  return (
    <input
      ref={ref}
      type="text"
      aria-label={`Text of ${id}`}
      placeholder={isOpen ? "Type here" : ""}
      readOnly={!isOpen}
      autocomplete="off"
      autocapitalize="off"
      spellcheck={false}
      onInput={({ currentTarget: { value, selectionEnd } }) => {
        const { index, remove, insert } = changeOf(text, value, selectionEnd!);
        if (remove === 0 && insert === "") return;
        onAsk!(id, wordsOf({ after: idBefore(view!.items, index), remove, insert }));
      }}
    />
  );
}

function Items({ items, omitted }: TextView): ComponentChildren {
  return (
    <ol class="items" aria-label="Items with their ids" tabIndex={0}>
      {items.map((item) => (
        <li key={`${item.client}:${item.clock}`} class={`by-n${item.client}`}>
          {item.isDeleted ? <del>{item.text}</del> : <span>{item.text}</span>}
          <small>
            {idText(item)}
            {item.isDeleted && <span class="unseen"> tombstone</span>}
          </small>
        </li>
      ))}
      {omitted > 0 && <li class="omitted">{`and ${omitted} tombstones`}</li>}
    </ol>
  );
}

/** Formats an item's id, such as `n1:0–4`: its author, and the clocks of its first and last character. */
export function idText({ client, clock, text }: Item): string {
  return `n${client}:${clock}${text.length > 1 ? `–${clock + text.length - 1}` : ""}`;
}
