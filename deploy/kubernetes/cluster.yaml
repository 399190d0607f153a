# Resources that all zones share; see docs/operate/deploy.md. To create a cluster:
#
# 1. Build an image from deploy/Containerfile, and push it to your registry. In the other manifests, replace
#    `registry.example/triptych` with the image's name.
# 2. If your Kubernetes cluster's domain is not cluster.local, change the domain below.
# 3. Create the key files and apply this file. Set NAMESPACE to the namespace that kubectl applies the manifests to.
#
#     openssl rand -hex 32 > cluster.secret; openssl rand -hex 32 > admin.token
#     kubectl create secret generic triptych --from-file=cluster.secret --from-file=admin.token
#     NAMESPACE=default envsubst < cluster.yaml | kubectl apply -f -
#
# 4. Apply zone.yaml once for each zone.
apiVersion: v1
kind: ConfigMap
metadata:
  name: triptych
data:
  TRIPTYCH_CLUSTER_ID: films
  TRIPTYCH_REGION: eu
  # A pod's IP address can change, so pods listen on all addresses and reach each other by their stable DNS names.
  TRIPTYCH_HOST: 0.0.0.0
  TRIPTYCH_PORT_WIRE: "4000"
  TRIPTYCH_PORT_HTTP: "3000"
  TRIPTYCH_PORT_ADMIN: "4001"
  TRIPTYCH_PORT_METRICS: "4002"
  TRIPTYCH_DATA_DIR: /data/store
  TRIPTYCH_SECRET_FILE: /run/triptych/cluster.secret
  TRIPTYCH_ADMIN_TOKEN_FILE: /run/triptych/admin.token
  TRIPTYCH_SURVIVE: zone
  # Gives the Service time to stop routing requests to a gateway that is shutting down.
  TRIPTYCH_DRAIN_MS: "15000"
  # Keep the names fully qualified, including the final dot. While a pod has no address, a shorter name would be looked up on the
  # internet, where .store is a top-level domain.
  TRIPTYCH_SEEDS: store-a-0.store.${NAMESPACE}.svc.cluster.local.:4000,store-b-0.store.${NAMESPACE}.svc.cluster.local.:4000,store-c-0.store.${NAMESPACE}.svc.cluster.local.:4000
  TRIPTYCH_MEMBERS: |
    [{"node": "store-a-0", "zone": "zone-a", "region": "eu", "host": "store-a-0.store.${NAMESPACE}.svc.cluster.local.", "port": 4000, "weight": 1},
     {"node": "store-b-0", "zone": "zone-b", "region": "eu", "host": "store-b-0.store.${NAMESPACE}.svc.cluster.local.", "port": 4000, "weight": 1},
     {"node": "store-c-0", "zone": "zone-c", "region": "eu", "host": "store-c-0.store.${NAMESPACE}.svc.cluster.local.", "port": 4000, "weight": 1}]
---
# Gives the store nodes their DNS names. It includes pods that are not ready, because a node must reach its peers to become ready.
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
  name: gateway
spec:
  selector:
    app: triptych-gateway
  ports:
    - name: http
      port: 80
      targetPort: 3000
---
# Allows only one store node to be evicted at a time. With two down in different zones, lists would lose their quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: store
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: triptych-store
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: triptych-gateway
