#!/bin/sh
# Software:  pycrdt-websocket 0.16.0, pycrdt-store 0.1.3, pycrdt 0.12.50 (conda-forge). The source of 0.16.4 stops a
#            room in the same way.
# Expected:  A room with a `ystore` persists the updates of its document (README, and documentation of `YRoom`).
# Seen:      A client sends an edit and disconnects. The document of the room has the edit, but the store never gets
#            it. If the client stays for one more second, it is stored.
# Cause:     The server stops a room when its last client leaves (`auto_clean_rooms`). That cancels the queued and the
#            running writes instead of waiting for them.
# Hurts:     A client that connects, uploads its changes and leaves loses them, without a failure or an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/python" -c conda-forge pycrdt-websocket=0.16.0 pycrdt-store=0.1.3 pycrdt=0.12.50 \
  >/dev/null

cat >try.py <<'END'
import asyncio, sys
from pycrdt import Doc, Text, create_update_message
from pycrdt.store import FileYStore
from pycrdt.websocket import WebsocketServer, YRoom

class Client:
    """The channel of a client that sends two edits and then closes the connection."""

    def __init__(self, path, stays):
        self.path, self.stays = path, stays

    async def send(self, message):
        pass

    async def __aiter__(self):
        doc = Doc()
        text = doc.get("text", type=Text)
        for word in ("first", " last"):
            await asyncio.sleep(1)
            before = doc.get_state()
            text += word
            yield create_update_message(doc.get_update(before))
        await asyncio.sleep(self.stays)

async def run(name, stays):
    async with WebsocketServer() as server:
        room = server.rooms[name] = YRoom(ystore=FileYStore(name))
        await server.serve(Client(name, stays))
        await asyncio.sleep(1)
    stored = Doc()
    await FileYStore(name).apply_updates(stored)
    return [str(doc.get("text", type=Text)) for doc in (room.ydoc, stored)]

seen = {"stays": asyncio.run(run("stays", 1)), "leaves": asyncio.run(run("leaves", 0))}
print("room and store:", seen)
sys.exit(0 if seen == {"stays": ["first last", "first last"], "leaves": ["first last", "first"]} else 1)
END
timeout 60 python/bin/python try.py
