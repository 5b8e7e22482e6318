# Restores this pod's volume from a backup on standard input, and then lets the pod start. Arguments go to `quorate
# restore`.
set -eu

# Without --force, the command would refuse because something answers at the old members' addresses: the pods restored
# before.
quorate restore - --force --data-dir "$QUORATE_DATA_DIR" --name "$QUORATE_NAME" --cluster "$FOUNDERS" "$@"
touch "$QUORATE_DATA_DIR.restored"
