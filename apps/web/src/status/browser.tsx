/**
 * The status page's data browser. It lists an etcd store's keys by prefix, or ZooKeeper's znodes by parent, one page at
 * a time. It also shows the selected entry and live changes.
 */

import type { Entry } from "@quorate/service/view-responses";
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";

import { linkTo, type StatusRoute } from "./address.ts";
import { Watch } from "./changes.tsx";
import { useHeaders } from "./credentials.ts";
import { EntryDetails, ValuePreview } from "./details.tsx";
import { counted, size } from "./format.ts";
import { Pager, usePages } from "./pager.tsx";
import { useView } from "./requests.ts";
import { Access } from "./sign-in.tsx";
import { isEtcd } from "./summary.ts";

export function Browser({ place }: { readonly place: StatusRoute }): ComponentChildren {
  const { tab: group } = place;
  const isTree = !isEtcd(group);
  const path = isTree ? `/${(place.path ?? "").replaceAll(/^\/|\/$/g, "")}` : (place.path ?? "");
  const reader = JSON.stringify(useHeaders(group));
  const pages = usePages(reader + path);
  const { value: listing, refusal } = useView(group, "list", { path, from: pages.from }) ?? {};
  useEffect(() => void (refusal?.code === "pageGone" && pages.back()), [refusal]);
  const isExact = isTree || listing?.entries[0]?.path === path;
  const chosen = place.chosen ?? (isExact ? path : undefined);
  const isRefused = refusal !== undefined && refusal.code !== "notFound";
  return (
    <div class="browser">
      <section class="card titled">
        <Crumbs group={group} path={path} isTree={isTree} />
        <Access group={group} refusal={refusal} />
        <div class="row tools">
          <PathForm group={group} path={path} label={isTree ? "Path" : "Prefix"} />
          <span class="hint" id="total">
            {listing && (isTree ? counted(listing.total, "child", "children") : counted(listing.total, "key"))}
            {listing?.isSorted === false && ", not sorted"}
          </span>
          <Pager pages={pages} next={listing?.next} />
        </div>
        {listing !== undefined && listing.entries.length > 0 && (
          <table class="things" id="entries" aria-label={isTree ? "Znodes" : "Keys"}>
            <thead>
              <tr>
                <th>{isTree ? "Znode" : "Key"}</th>
                <th>{isTree ? "Data" : "Value"}</th>
                <th class="number wide">Size</th>
                <th class="number wide">{isTree ? "Zxid" : "Revision"}</th>
              </tr>
            </thead>
            <tbody>
              {listing.entries.map((entry) => (
                <Row key={entry.path} entry={entry} place={{ tab: group, path, chosen }} />
              ))}
            </tbody>
          </table>
        )}
      </section>
      <div class={place.chosen === undefined ? "beside" : "beside chosen"}>
        {chosen !== undefined && (place.chosen !== undefined || refusal === undefined) && (
          <EntryDetails key={reader + chosen} place={{ ...place, path }} path={chosen} />
        )}
        <Watch key={reader + path} group={group} path={path} isOffered={!isRefused} />
      </div>
    </div>
  );
}

interface CrumbsProps {
  readonly group: string;
  readonly path: string;
  readonly isTree: boolean;
}

/** Breadcrumbs: a link for each segment of the path. */
function Crumbs({ group, path, isTree }: CrumbsProps): ComponentChildren {
  const parts = path.match(isTree ? /\/[^/]+/g : /.[^/]*\/?/gsu) ?? [];
  return (
    <h2 class="crumbs">
      <a href={linkTo({ tab: group })}>{group}</a>
      {parts.map((part, at) => (
        <a key={at} href={linkTo({ tab: group, path: parts.slice(0, at + 1).join("") })}>
          {isTree ? part.slice(1) : part}
        </a>
      ))}
    </h2>
  );
}

function PathForm({ group, path, label }: Record<"group" | "path" | "label", string>): ComponentChildren {
  const [typed, setTyped] = useState(path);
  useEffect(() => setTyped(path), [path]);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    location.hash = linkTo({ tab: group, path: typed });
  };
  return (
    <form class="row" onSubmit={onSubmit}>
      <label for="path">{label}</label>
      <input
        id="path"
        type="text"
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
        autocapitalize="none"
        spellcheck={false}
      />
      <button>Open</button>
    </form>
  );
}

function Row({ entry, place }: { readonly entry: Entry; readonly place: StatusRoute }): ComponentChildren {
  const { path, value, revision, owner, children = 0 } = entry;
  const { tab } = place;
  // Names are displayed without the listed prefix. An etcd prefix may end in the middle of a path segment, so strip it
  // only up to its last slash.
  const known = isEtcd(tab) ? place.path!.replace(/[^/]*$/, "") : path.replace(/[^/]*$/, "");
  const name = (path.startsWith(known) && path.slice(known.length)) || path;
  const link = linkTo(children > 0 ? { tab, path } : { ...place, chosen: path });
  const isChosen = path === place.chosen;
  return (
    <tr class={isChosen ? "current" : undefined}>
      <th scope="row">
        <a href={link} title={path} aria-current={isChosen}>
          {name}
        </a>
        {children > 0 && (
          <span class="tag">{isEtcd(tab) ? counted(children, "key") : counted(children, "child", "children")}</span>
        )}
        {owner !== undefined && (
          <span class="tag" title={owner}>
            {isEtcd(tab) ? "lease" : "ephemeral"}
          </span>
        )}
      </th>
      <td>
        {value !== undefined && <ValuePreview value={value} />}
        {value === undefined && children === 0 && <i class="hint">no permission</i>}
      </td>
      <td class="number wide hint">{value && size(value.bytes)}</td>
      <td class="number wide hint">{revision}</td>
    </tr>
  );
}
