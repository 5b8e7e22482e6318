#!/bin/sh
# Software:  pycrdt-store 0.1.3, pycrdt 0.12.50 (conda-forge), the storage of JupyterLab's real-time collaboration. The
#            source of 0.1.5 has the same lines.
# Expected:  With `squash_after_inactivity_of` the first write after a pause replaces the history of a document by one
#            update with the same content (comments of `SQLiteYStore`, and its changelog).
# Seen:      "first" is stored, and " second" after a pause. A reader of the store gets an empty text. Without the
#            option it gets both words.
# Cause:     The old updates are applied to the squashed document only if a decompression callback is registered. They
#            are deleted in any case. Later updates depend on them, and so have no effect either.
# Hurts:     An option to save space erases the stored document, without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/python" -c conda-forge pycrdt-store=0.1.3 pycrdt=0.12.50 >/dev/null

cat >try.py <<'END'
import asyncio, sys
from pycrdt import Doc, Text
from pycrdt.store import SQLiteYStore

async def run(name, seconds):
    class Store(SQLiteYStore):
        db_path = f"{name}.db"
        squash_after_inactivity_of = seconds

    writer, reader = Doc(), Doc()
    text = writer.get("text", type=Text)
    async with Store("document") as store:
        for word in ("first", " second"):
            before = writer.get_state()
            text += word
            await store.write(writer.get_update(before))
            await asyncio.sleep(1.5)
    async with Store("document") as store:
        await store.apply_updates(reader)
    return str(reader.get("text", type=Text))

seen = {"plain": asyncio.run(run("plain", None)), "squashed": asyncio.run(run("squashed", 1))}
print(seen)
sys.exit(0 if seen == {"plain": "first second", "squashed": ""} else 1)
END
timeout 60 python/bin/python try.py
