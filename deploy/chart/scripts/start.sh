# Starts the member in this pod. All pods of a StatefulSet have the same settings, so the pod's name decides its role.
set -eu

case ",$FOUNDERS" in
  *",$QUORATE_NAME="*)
    # The first three pods found the cluster. Once the chart has seen it run, they also get --join. A founder that has
    # lost its volume then waits for the existing cluster, instead of founding an empty one with another such pod.
    if [ "$FOUNDED" = true ]; then set -- --join "$MEMBERS"; fi
    exec quorate serve --cluster "$FOUNDERS" "$@"
    ;;
  *)
    # Every other pod adds itself as a learner. It has no --cluster, so it cannot found anything, however long it waits.
    exec quorate serve --join "$MEMBERS" --join-as "$PEER_ADDRESS"
    ;;
esac
