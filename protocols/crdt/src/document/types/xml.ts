/** XML as editors use it: fragments of elements, formatted texts and hooks. */

import { XML_ELEMENT, XML_FRAGMENT, XML_HOOK, XML_TEXT } from "../core/branch.ts";
import { type Delta } from "../core/events.ts";
import { copyOfInput, Draft, type Input } from "./draft.ts";
import { xmlSource } from "./json.ts";
import { getKey, hasKey, keysOf, removeKey, setKey } from "./keys.ts";
import { SharedList } from "./list.ts";
import { SharedKeys } from "./map.ts";
import { SharedText, textDraft } from "./text.ts";
import { type Output } from "./view.ts";

/**
 * A list of XML nodes without a name: the root of a document, or a part of one.
 *
 * @example
 * const page = new Doc({ client: 1 }).root("page", XmlFragment);
 * page.push(XmlElement.draft("p"));
 * page.toString(); // "<p></p>"
 */
export class XmlFragment extends SharedList<Draft> {
  static readonly kind: number = XML_FRAGMENT;

  static draft(nodes: readonly Draft[] = []): Draft {
    const children = checkedNodes(nodes);
    return new Draft(XML_FRAGMENT, "", (doc, branch) => {
      if (children.length > 0) new XmlFragment(doc, branch).insert(0, children);
    });
  }

  /** The XML source, without escapes. */
  override toString(): string {
    return this.toJSON();
  }

  toJSON(): string {
    return xmlSource(this.doc.store, this.branch, 0);
  }
}

/**
 * An element with a name, attributes and children.
 *
 * @example
 * const page = new Doc({ client: 1 }).root("page", XmlFragment);
 * page.push(XmlElement.draft("a"));
 * page.get(0).as(XmlElement).setAttribute("href", "/");
 */
export class XmlElement extends SharedList<Draft> {
  static readonly kind: number = XML_ELEMENT;

  static draft(name: string, attributes: Readonly<Record<string, Input>> = {}, nodes: readonly Draft[] = []): Draft {
    const copies = Object.entries(attributes).map(([key, input]) => [key, copyOfInput(input)] as const);
    const children = checkedNodes(nodes);
    return new Draft(XML_ELEMENT, name, (doc, branch) => {
      const element = new XmlElement(doc, branch);
      for (const [key, input] of copies) element.setAttribute(key, input);
      if (children.length > 0) element.insert(0, children);
    });
  }

  get name(): string {
    return this.branch.name;
  }

  setAttribute(key: string, value: Input): void {
    setKey(this, key, value);
  }

  removeAttribute(key: string): void {
    removeKey(this, key);
  }

  hasAttribute(key: string): boolean {
    return hasKey(this, key);
  }

  attribute(key: string): Output {
    return getKey(this, key);
  }

  attributes(): Readonly<Record<string, Output>> {
    return keysOf(this);
  }

  /** The XML source, without escapes. */
  override toString(): string {
    return this.toJSON();
  }

  toJSON(): string {
    return xmlSource(this.doc.store, this.branch, 0);
  }
}

/**
 * A text node in XML. In the XML source, its formatting appears as elements around the text.
 * @example
 * const page = new Doc({ client: 1 }).root("page", XmlFragment);
 * page.push(XmlText.draft("Hello"));
 */
export class XmlText extends SharedText {
  static override readonly kind: number = XML_TEXT;

  static override draft(content: string | Delta = ""): Draft {
    return textDraft(XML_TEXT, content);
  }

  override toJSON(): string {
    return xmlSource(this.doc.store, this.branch, 0);
  }
}

/** A named placeholder that the editor renders itself. Its keys hold the data for rendering. */
export class XmlHook extends SharedKeys {
  static readonly kind: number = XML_HOOK;

  static draft(name: string): Draft {
    return new Draft(XML_HOOK, name, () => undefined);
  }

  get name(): string {
    return this.branch.name;
  }
}

/** Checks a draft's children as `insert` would, so that inserting the draft cannot fail halfway. */
function checkedNodes(nodes: readonly Draft[]): readonly Draft[] {
  return nodes.map((node) => copyOfInput(node) as Draft);
}
