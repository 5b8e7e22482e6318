/** Shows one key or znode: its value as text, JSON or a hex dump, and its metadata. */

import type { Preview } from "@quorate/service/view-responses";
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";

import { linkTo, type StatusRoute } from "./address.ts";
import { useHeaders } from "./credentials.ts";
import { size } from "./format.ts";
import { type Answer, post, useView } from "./requests.ts";
import { Refused } from "./sign-in.tsx";
import { shownValue } from "./value-text.ts";

/** The page fetches and shows at most this many bytes from the start of a value. */
const SHOWN_BYTES = 16_000;

export function ValuePreview({ value: { bytes, text, hex } }: { readonly value: Preview }): ComponentChildren {
  if (text !== undefined) return <samp>{text}</samp>;
  if (hex === undefined) return <i class="hint">{size(bytes)}, open to read</i>;
  return (
    <>
      <i class="hint">binary</i> <samp>{hex}</samp>
    </>
  );
}

interface DetailsProps {
  readonly place: StatusRoute;
  readonly path: string;
}

export function EntryDetails({ place, path }: DetailsProps): ComponentChildren {
  const group = place.tab;
  const headers = useHeaders(group);
  const { value: details, refusal } = useView(group, "details", { path }) ?? {};
  const [start, setStart] = useState<Answer<ArrayBuffer>>();
  const read = (bytes?: number): Promise<Answer<ArrayBuffer>> =>
    post(`/views/${group}/value`, { path, bytes }, headers, (response) => response.arrayBuffer());
  useEffect(() => {
    let isCurrent = true;
    if (details !== undefined) void read(SHOWN_BYTES).then((answer) => isCurrent && setStart(answer));
    return () => void (isCurrent = false);
  }, [details?.revision]);
  const download = async (): Promise<void> => {
    const answer = await read();
    if (answer.refusal === undefined) save(answer.value, path.split("/").at(-1) || "value");
    else setStart(answer);
  };
  const bytes = details?.bytes ?? 0;
  const shown = start?.value && shownValue(new Uint8Array(start.value), bytes > SHOWN_BYTES);
  return (
    <section class="card titled" id="chosen">
      <h2 class="path">{path}</h2>
      <p class="control">{place.chosen !== undefined && <a href={linkTo({ ...place, chosen: undefined })}>Close</a>}</p>
      <Refused refusal={refusal ?? start?.refusal} />
      {bytes > 0 && shown !== undefined && (
        <>
          <pre tabIndex={0} class={shown.format}>
            {shown.text}
          </pre>
          <p class="row tools hint">
            {`${shown.format}, ${size(bytes)}`}
            {shown.bytes < bytes && `; the first ${size(shown.bytes)} are shown`}
            <button type="button" onClick={() => void download()}>
              Download
            </button>
          </p>
        </>
      )}
      <dl>
        {Object.entries({ ...(details?.bytes === 0 && { Size: "0 B" }), ...details?.fields }).map(([label, text]) => (
          <div key={label}>
            <dt class="hint">{label}</dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

function save(value: ArrayBuffer, name: string): void {
  const href = URL.createObjectURL(new Blob([value], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
