# Lets the commands of docs/operate/kubernetes.md run against an API server that has no kubelet. A pod starts only while a command
# waits for it, so a command that needs a running pod fails unless the guide has waited first. Nothing runs inside a pod.
real() { command kubectl "$@"; }

start() {
  real wait --for=create "pod/$1" --timeout 2m
  real patch pod "$1" --subresource status -p \
    '{"status": {"containerStatuses": [{"name": "store", "image": "", "imageID": "", "ready": false, "restartCount": 0, "started": true}]}}'
}

require_started() {
  [ "$(real get pod "$1" -o 'jsonpath={.status.containerStatuses[0].started}')" = true ] || { echo "$1 is not running" >&2; exit 1; }
}

kubectl() {
  case "$*" in
    'wait '*started*)
      real "$@" &
      start "$(grep -o 'store-.-[0-9]' <<<"$*")"
      wait $!
      ;;
    'exec '*' --wait '*)
      require_started "$2"
      for zone in a b c; do start "store-$zone-0"; done
      ;;
    'exec '* | 'port-forward '*) require_started "$2" ;;
    # No controller removes the claim's finalizer, and no kubelet confirms an eviction.
    'delete pvc '*) real "$@" --wait=false ;;
    'drain '*)
      real create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node-1"}}'
      real create -f - <<<'{"apiVersion": "v1", "kind": "Binding", "metadata": {"name": "store-a-0"}, "target": {"name": "node-1"}}'
      real "${@/NODE/node-1}" --dry-run=server
      ;;
    *) real "$@" ;;
  esac
}

triptych() { [ "$1 ${2-}" != 'members add' ] || require_started "$3"; }
