# The pods of one zone. Each runs a gateway and a store node.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: store
spec:
  # There is no `replicas` field, so `kubectl apply` does not undo `kubectl scale`. The default is 1.
  serviceName: store
  # A store node becomes ready only with a quorum, which can include the later pods of the zones. With the default policy, those pods
  # would wait for the first ones, and a scaled cluster would never recover from a restart of all pods.
  podManagementPolicy: Parallel
  # With RollingUpdate, one `kubectl apply` would restart all three zones at once. Delete the pods of one zone at a time instead.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      app: triptych-store
  template:
    metadata:
      labels:
        app: triptych-store
    spec:
      automountServiceAccountToken: false
      # The variables that Kubernetes injects for the Service `triptych` would collide with Triptych's variables.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # Otherwise, each mount would make the private keys in the volume readable by the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # TRIPTYCH_DRAIN_MS, plus 15 seconds for the gateway and 30 for the store node.
      terminationGracePeriodSeconds: 60
      containers:
        - name: store
          image: triptych
          # Key files must be readable only by their owner. A mounted secret cannot guarantee that, so the command copies the files.
          command:
            - sh
            - -c
            - install -m 600 /secrets/* /run/triptych && exec triptych serve
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          envFrom:
            - configMapRef:
                name: triptych
            # Other variables that are secret, such as the AWS_* credentials for backups.
            - secretRef:
                name: triptych-environment
                optional: true
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: TRIPTYCH_NODE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: TRIPTYCH_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['zone']" } }
            # Keep the names fully qualified, including the final dot. While a pod has no address, a shorter name would be looked
            # up on the internet, where .store is a top-level domain.
            - name: DOMAIN
              value: store.$(NAMESPACE).svc.$(CLUSTER_DOMAIN).
            - { name: TRIPTYCH_ADVERTISE, value: $(TRIPTYCH_NODE_ID).$(DOMAIN) }
            - name: TRIPTYCH_SEEDS
              value: store-a-0.$(DOMAIN):4000,store-b-0.$(DOMAIN):4000,store-c-0.$(DOMAIN):4000
            - name: TRIPTYCH_ADMIN_SEEDS
              value: store-a-0.$(DOMAIN):4001,store-b-0.$(DOMAIN):4001,store-c-0.$(DOMAIN):4001
            - name: TRIPTYCH_MEMBERS
              value: |
                [{"node": "store-a-0", "zone": "zone-a", "region": "$(TRIPTYCH_REGION)", "host": "store-a-0.$(DOMAIN)", "port": 4000, "weight": 1},
                 {"node": "store-b-0", "zone": "zone-b", "region": "$(TRIPTYCH_REGION)", "host": "store-b-0.$(DOMAIN)", "port": 4000, "weight": 1},
                 {"node": "store-c-0", "zone": "zone-c", "region": "$(TRIPTYCH_REGION)", "host": "store-c-0.$(DOMAIN)", "port": 4000, "weight": 1}]
            - { name: TRIPTYCH_SURVIVE, value: zone }
            # A pod's IP address changes, so it listens on all addresses, and its peers use its DNS name.
            - { name: TRIPTYCH_HOST, value: 0.0.0.0 }
            - { name: TRIPTYCH_PORT_HTTP, value: '3000' }
            - { name: TRIPTYCH_PORT_WIRE, value: '4000' }
            # The gateway uses the ports that follow these two.
            - { name: TRIPTYCH_PORT_ADMIN, value: '4001' }
            - { name: TRIPTYCH_PORT_METRICS, value: '4003' }
            - { name: TRIPTYCH_DATA_DIR, value: /data/store }
            - { name: TRIPTYCH_CLUSTER_DIR, value: /data/cluster }
            - { name: TRIPTYCH_SECRET_FILE, value: /run/triptych/cluster.secret }
            - { name: TRIPTYCH_ADMIN_TOKEN_FILE, value: /run/triptych/admin.token }
            # Gives the Service time to stop routing requests to a pod that is shutting down.
            - { name: TRIPTYCH_DRAIN_MS, value: '15000' }
          ports:
            - { name: http, containerPort: 3000 }
            - { name: wire, containerPort: 4000 }
            - { name: admin, containerPort: 4001 }
            - { name: metrics, containerPort: 4003 }
            - { name: gateway-metrics, containerPort: 4004 }
          # After a power failure, a node reads its checkpoint and its log before it responds. Killing it would restart that work, so
          # this probe allows one hour.
          startupProbe:
            httpGet: { path: /health/live, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 1800
          # Checks the gateway and the store node. A restart does not make a pod ready, so the other probes use /health/live. The probe
          # must fail well within TRIPTYCH_DRAIN_MS.
          readinessProbe:
            httpGet: { path: "/health/ready?scope=pod", port: gateway-metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          livenessProbe:
            httpGet: { path: /health/live, port: metrics }
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests:
              cpu: '1'
              memory: 384Mi
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: keys, mountPath: /run/triptych }
            - { name: scratch, mountPath: /tmp }
      volumes:
        - name: secrets
          secret:
            secretName: triptych
        - name: keys
          emptyDir:
            medium: Memory
        # For the warm-up, and for the files of a backup or a restore.
        - name: scratch
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
