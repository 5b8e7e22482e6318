/** Support for embedding the lab in an iframe of another page, with a URL such as `index.html?embed#raft`. */

export const IS_EMBEDDED: boolean = new URLSearchParams(location.search).has("embed");

/** Makes links open the full lab in a new tab, and follows the host page's colour scheme. */
export function embed(): void {
  const root = document.documentElement;
  root.classList.add("embedded");
  const base = { href: location.pathname, target: "_blank" };
  document.head.append(Object.assign(document.createElement("base"), base));
  // A host page of another origin cannot be read. In that case the system's colour scheme applies.
  const outer = frameElement?.ownerDocument.documentElement;
  if (outer === undefined) return;
  const follow = (): void => {
    const { colorScheme } = getComputedStyle(outer);
    root.style.colorScheme = colorScheme === "normal" ? "light" : colorScheme;
  };
  new MutationObserver(follow).observe(outer, { attributes: true });
  follow();
}
