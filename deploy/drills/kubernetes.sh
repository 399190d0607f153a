#!/bin/sh
# UNTESTED: this recipe has not been run against a Kubernetes cluster. Read it, and try it on a non-production cluster first.
#
# Isolates the pods of one zone of deploy/kubernetes, in the current kubectl context. See docs/drill/scripts.md.
#
#     kubernetes.sh cut NAMESPACE ZONE
#     kubernetes.sh heal NAMESPACE ZONE     succeeds if the zone is not isolated
#
# The network plugin must enforce NetworkPolicy, and no other policy may allow traffic for these pods. The fault does not expire.
set -eu
usage="usage: $0 cut|heal NAMESPACE ZONE"
action="${1:?$usage}" namespace="${2:?$usage}" zone="${3:?$usage}"
policy="triptych-drill-$zone" pods="app=triptych-store,zone=$zone"

case "$action" in
  cut)
    found="$(kubectl --namespace "$namespace" get pods --selector "$pods" --output name)"
    : "${found:?no pod matches $pods}"
    kubectl --namespace "$namespace" apply --filename - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: $policy
spec:
  podSelector:
    matchLabels:
      app: triptych-store
      zone: "$zone"
  policyTypes: [Ingress, Egress]
END
    # Many network plugins apply a policy only to new connections. The replacement pods start isolated.
    kubectl --namespace "$namespace" delete pods --selector "$pods" --now --wait=false
    ;;
  heal) kubectl --namespace "$namespace" delete networkpolicy "$policy" --ignore-not-found ;;
  *) echo "$usage" >&2; exit 2 ;;
esac
