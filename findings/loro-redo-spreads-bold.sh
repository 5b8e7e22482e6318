#!/bin/sh
# Software:  loro-crdt 1.20.0 (npm)
# Expected:  With a single user, undoing edits and redoing all of them restores the text with its formatting.
# Seen:      In "Note: old" the word "Note" is made bold, " new" is appended, and ": old" is deleted. The result is a
#            bold "Note" and a plain " new". After three undos and three redos, all of "Note new" is bold.
# Cause:     Not traced. Bold expands to text that is inserted at its end; a link, which does not expand, is restored
#            correctly.
# Hurts:     Going back through the history and forward again changes the formatting of the document, for all peers.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund loro-crdt@1.20.0

cat >try.mjs <<'END'
import { LoroDoc, UndoManager } from "loro-crdt";

function undoAndRedo(mark) {
  const doc = new LoroDoc();
  const text = doc.getText("text");
  text.insert(0, "Note: old");
  doc.commit();
  const history = new UndoManager(doc, { mergeInterval: 0 });
  const edits = [() => text.mark({ start: 0, end: 4 }, mark, true), () => text.insert(9, " new"), () => text.delete(4, 5)];
  for (const edit of edits) {
    edit();
    doc.commit();
  }
  const show = () => text.toDelta().map((run) => (run.attributes?.[mark] ? `[${run.insert}]` : run.insert)).join("");
  const edited = show();
  edits.forEach(() => history.undo());
  const undone = show();
  edits.forEach(() => history.redo());
  console.log({ mark, edited, undone, redone: show() });
  return `${edited} | ${undone} | ${show()}`;
}

const [link, bold] = ["link", "bold"].map(undoAndRedo);
process.exit(link === "[Note] new | Note: old | [Note] new" && bold === "[Note] new | Note: old | [Note new]" ? 0 : 1);
END
timeout 60 node try.mjs
