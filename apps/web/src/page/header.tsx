/**
 * The header of the Play view: menus for the protocol and the cluster size, and a link for sharing the current moment.
 */

import type { Settings } from "@quorate/lab";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import type { Session } from "../play/session.ts";
import { PROTOCOLS } from "../protocols/catalogue.ts";
import { storyOf } from "../stories/catalogue.ts";
import { IS_EMBEDDED } from "./embedding.ts";
import { Navigation } from "./navigation.tsx";

interface HeaderProps {
  readonly session: Session;
  /** Starts a new run with these settings on top of the display's default settings. */
  readonly onBegin: (settings: Settings) => void;
}

const SIZES: readonly number[] = [3, 4, 5, 7];

export function Header({ session, onBegin }: HeaderProps): ComponentChildren {
  const { display, run, line } = session;
  const { sizes = SIZES, variants = [] } = display;
  const { nodes } = run.settings;
  const variant = variants.find(({ settings }) => {
    return Object.entries(settings).every(([name, value]) => run.settings[name] === value);
  });
  const chosen = { ...variant?.settings, ...(nodes === undefined ? {} : { nodes }) };
  return (
    <header>
      {!IS_EMBEDDED && <Navigation current="play" protocol={run.subject} />}
      {!IS_EMBEDDED && <Choice protocol={run.subject} />}
      {nodes !== undefined && sizes.length > 0 && (
        <select
          id="nodes"
          aria-label="Number of nodes"
          value={String(nodes)}
          onChange={({ currentTarget }) => onBegin({ ...chosen, nodes: Number(currentTarget.value) })}
        >
          {[...new Set([...sizes, nodes])]
            .toSorted((a, b) => a - b)
            .map((size) => (
              <option key={size} value={String(size)}>
                {`${size} nodes`}
              </option>
            ))}
        </select>
      )}
      {variant !== undefined && (
        <select
          id="variant"
          aria-label="Variant"
          value={variant.title}
          onChange={({ currentTarget }) => onBegin({ ...chosen, ...variants[currentTarget.selectedIndex]!.settings })}
        >
          {variants.map(({ title }) => (
            <option key={title}>{title}</option>
          ))}
        </select>
      )}
      <button type="button" id="restart" onClick={() => onBegin(chosen)}>
        New run
      </button>
      {IS_EMBEDDED ? (
        <a id="open" href={`#${line}`}>
          Open in the lab
        </a>
      ) : (
        <Share line={line} />
      )}
      <StoryOffer protocol={run.subject} />
    </header>
  );
}

/** Offers the protocol's story, because the running cluster means little to someone who does not know the protocol. */
function StoryOffer({ protocol }: { readonly protocol: string }): ComponentChildren {
  const { name } = storyOf(protocol)!;
  return (
    <a id="to-story" href={`#story/${name}`}>
      {"New to this protocol? "}
      <b>Start with the story →</b>
    </a>
  );
}

/** The protocol menu. It only changes the URL, which then opens the chosen protocol. */
function Choice({ protocol }: { readonly protocol: string }): ComponentChildren {
  return (
    <select
      id="protocol"
      aria-label="Protocol"
      value={protocol}
      onChange={({ currentTarget }) => {
        location.hash = currentTarget.value;
      }}
    >
      {PROTOCOLS.map(({ name, title }) => (
        <option key={name} value={name}>
          {title}
        </option>
      ))}
    </select>
  );
}

/**
 * Offers a link to the moment on screen, and the command that replays it in a terminal.
 * @param line - The run up to the shown moment.
 */
function Share({ line }: { readonly line: string }): ComponentChildren {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(new URL(`#${line}`, location.href).href);
    setCopied(true);
  };
  return (
    <details class="share">
      <summary>Share</summary>
      <div class="card">
        <p>The link records everything that you have done, so it opens at exactly this moment.</p>
        {/* Browsers offer the clipboard only to pages served over HTTPS or from localhost. */}
        {isSecureContext && (
          <button type="button" id="share" onClick={() => void copy()} onBlur={() => setCopied(false)}>
            {isCopied ? "Copied" : "Copy the link"}
          </button>
        )}
        <p>To replay this run in a terminal:</p>
        <code>{`quorate replay ${line}`}</code>
      </div>
    </details>
  );
}
