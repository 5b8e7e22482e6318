# Starts the member in this pod. All pods of a StatefulSet have the same settings, so the pod's name decides its role.
set -eu

case ",$FOUNDERS" in
  *",$QUORATE_NAME="*)
    # The first three pods found the cluster, but only if all three are present and empty. See config.yaml for
    # MAY_FOUND.
    if [ "$MAY_FOUND" = true ]; then quorate init; fi
    exec quorate serve --cluster "$FOUNDERS"
    ;;
  *)
    # Every other pod adds itself as a learner. It has no --cluster, so it cannot found anything, however long it waits.
    exec quorate serve --join "$MEMBERS" --join-as "$PEER_ADDRESS"
    ;;
esac
