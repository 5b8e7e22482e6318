/** The page in a frame of another page: `index.html?embed#raft`. */

export const IS_EMBEDDED: boolean = new URLSearchParams(location.search).has("embed");

/** Makes links open the whole lab in a new tab, and follows the colours of the page around. */
export function embed(): void {
  const root = document.documentElement;
  root.classList.add("embedded");
  const base = { href: location.pathname, target: "_blank" };
  document.head.append(Object.assign(document.createElement("base"), base));
  // A page of another origin is not accessible. The colours are then those of the system.
  const outer = frameElement?.ownerDocument.documentElement;
  if (outer === undefined) return;
  const follow = (): void => {
    const { colorScheme } = getComputedStyle(outer);
    root.style.colorScheme = colorScheme === "normal" ? "light" : colorScheme;
  };
  new MutationObserver(follow).observe(outer, { attributes: true });
  follow();
}
