#!/bin/sh
# Software:  changesets 1.0.2, diff-match-patch 1.0.5 (npm), operational transformation of text
# Expected:  Two sites that transform concurrent changesets against each other, with opposite values of `left`, reach
#            the same text: the README promises convergence.
# Seen:      In "one two six", one site replaces the first word by "ABC" and the other replaces everything by "XYZ ".
#            The first site ends with "XYZA tw", which contains deleted characters, and the second with "XYZABC ".
#            No error is raised. Replacements of different words converge.
# Hurts:     The copies of a document differ for good after two users type over selections with the same start.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund changesets@1.0.2 diff-match-patch@1.0.5

cat >try.cjs <<'END'
const { Changeset } = require("changesets");
const DiffMatchPatch = require("diff-match-patch");

const original = "one two six";
const changesetTo = (text) => Changeset.fromDiff(new DiffMatchPatch().diff_main(original, text));

function exchange(first, second) {
  const texts = [
    changesetTo(second).transformAgainst(changesetTo(first), true).apply(first),
    changesetTo(first).transformAgainst(changesetTo(second), false).apply(second),
  ];
  console.log("edited:", [first, second], "after the exchange:", texts);
  return texts;
}

const separate = exchange("ABC two six", "one two XYZ");
const overlapping = exchange("ABC two six", "XYZ ");
process.exit(separate.every((text) => text === "ABC two XYZ") && overlapping.join() === "XYZA tw,XYZABC " ? 0 : 1);
END
timeout 60 node try.cjs
