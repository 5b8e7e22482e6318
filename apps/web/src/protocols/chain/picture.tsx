/** Draws a blockchain: the tree of blocks, its legend, and the nodes grouped by network partition. */

import { type ComponentChildren, Fragment } from "preact";

import type { Frame, FrameNode } from "../../play/frame.ts";
import { NodeButton } from "../../stage/node-button.tsx";
import type { StageProps } from "../display.ts";
import { Tree } from "./tree.tsx";
import type { ChainView } from "./view.ts";
import type { ChainWords } from "./words.ts";

interface PictureProps extends StageProps {
  readonly frame: Frame<ChainView>;
  readonly words: ChainWords;
}

/** The height in pixels of the legend and the nodes below the tree. It must match the style sheet. */
const BELOW = 72;

export function chainPicture(words: ChainWords): (props: StageProps) => ComponentChildren {
  // The cast is safe because this picture only receives frames of a chain display.
  return (props) => <Picture {...props} frame={props.frame as Frame<ChainView>} words={words} />;
}

function Picture(props: PictureProps): ComponentChildren {
  const { frame, words, height } = props;
  return (
    <div class="chain">
      <Tree {...props} height={height - BELOW} />
      <p class="key">
        {Object.entries(words.legend).map(([status, text]) => (
          <span key={status}>
            <i class={status} />
            {text}
          </span>
        ))}
        <span>▲ latest block</span>
      </p>
      <div class="sides" role="group" aria-label="Nodes" tabIndex={props.onSelect ? undefined : 0}>
        {sidesOf(frame).map((side, i) => (
          <Fragment key={i}>
            {i > 0 && <span class="gap" role="img" aria-label="No link" title="No link" />}
            {side.map((node) => (
              <Node key={node.id} {...props} node={node} />
            ))}
          </Fragment>
        ))}
      </div>
    </div>
  );
}

function Node(props: PictureProps & { readonly node: FrameNode<ChainView> }): ComponentChildren {
  const { frame, words, node, selected, onSelect } = props;
  const { id, view, isPaused } = node;
  const role = view === undefined ? "down" : isPaused ? "paused" : words.roleOf(node, frame);
  return (
    <NodeButton class={`peer ${role}`} id={id} selected={selected} onSelect={onSelect}>
      <b>{id}</b> {role}
    </NodeButton>
  );
}

/**
 * Groups the nodes by network partition. A node joins a group if it has a working link to that group's first member.
 */
function sidesOf(frame: Frame<ChainView>): readonly (readonly FrameNode<ChainView>[])[] {
  const sides: FrameNode<ChainView>[][] = [];
  for (const node of frame.nodes) {
    const same = sides.find(([first]) => frame.isLinked(first!.id, node.id));
    if (same === undefined) sides.push([node]);
    else same.push(node);
  }
  return sides;
}
