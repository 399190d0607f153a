# Gives the pods their DNS names. It includes pods that are not ready, because a node must reach its peers to become ready.
apiVersion: v1
kind: Service
metadata:
  name: store
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: triptych-store
  ports:
    - name: wire
      port: 4000
---
# The entry point for devices. Put your ingress or load balancer in front of this Service.
apiVersion: v1
kind: Service
metadata:
  name: triptych
spec:
  selector:
    app: triptych-store
  ports:
    - name: http
      port: 80
      targetPort: http
---
# Allows only one pod to be evicted at a time. If two zones each lost a pod, lists would lose their quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: store
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: triptych-store
