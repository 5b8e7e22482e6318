/**
 * Shows the type and the description that `tools/site/hovers.mjs` has given to a name, while the pointer is on it or
 * after a tap. All names share one popup, because a page has hundreds of them.
 */

// oxlint-disable-next-line import/no-unassigned-import -- Vite bundles the sheet.
import "./hovers.css";

/** The distance that the popup keeps from the window's edges, in pixels. */
const MARGIN = 8;

if (!import.meta.env.SSR) {
  const popup = element("div", { className: "type-popup", role: "tooltip", hidden: true });
  const hide = () => (popup.hidden = true);
  let name = null;
  document.body.append(popup);
  document.addEventListener("pointerover", ({ target, buttons, pointerType }) => {
    // The popup stays while the pointer is on it, so that its text can be selected.
    if (popup.contains(target)) return;
    name = target.closest("pre [data-type]");
    // While the mouse selects code, a popup under it would extend the selection to the end of the page.
    if (name === null || (pointerType === "mouse" && buttons !== 0)) hide();
    else show(popup, name);
  });
  document.addEventListener("pointerdown", ({ target, pointerType }) => {
    if (pointerType === "mouse" && !popup.contains(target)) hide();
  });
  document.addEventListener("keydown", hide);
  document.addEventListener("scroll", () => (popup.hidden || !name.isConnected ? hide() : show(popup, name)), true);
}

function show(popup, name) {
  const { type, about = "" } = name.dataset;
  // The odd parts of the description stood between backticks.
  const parts = about.split("`").map((text, i) => (i % 2 === 0 ? text : element("code", { textContent: text })));
  const description = element("p");
  description.append(...parts);
  popup.replaceChildren(element("pre", { textContent: type }), about === "" ? "" : description);
  popup.hidden = false;

  const { left, top, bottom } = name.getBoundingClientRect();
  const { clientWidth, clientHeight } = document.documentElement;
  const { offsetWidth: width, offsetHeight: height } = popup;
  popup.style.left = `${Math.max(MARGIN, Math.min(left, clientWidth - width - MARGIN))}px`;
  popup.style.top = `${bottom + height + MARGIN > clientHeight && top > height ? top - height : bottom}px`;
}

function element(tag, properties) {
  return Object.assign(document.createElement(tag), properties);
}
