# Restores one zone's store node from the backup that backup.yaml takes; see docs/operate/restore.md#restore-a-production-deployment.
# This file creates the volume that zone.yaml later uses, so the volume must not exist yet.
#
# 1. Create the same secrets as in the old cluster.
# 2. Set a new TRIPTYCH_CLUSTER_ID in cluster.yaml, and apply that file.
# 3. Apply this file once for each zone:
#
#     ZONE=a PLACE=eu-west-1a envsubst < restore.yaml | kubectl apply -f -
#
# 4. Wait for the job of every zone, as in `kubectl wait --for=condition=complete job/restore-a`. Then apply zone.yaml.
# 5. Change --to in backup.yaml to a new location, such as s3://my-bucket/films-2, and apply that file. A location holds the backup
#    of only one cluster, so the new cluster is not backed up until you do this.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-store-${ZONE}-0
spec:
  accessModes:
    - ReadWriteOnce
  resources:
    requests:
      storage: 10Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: restore-${ZONE}
spec:
  backoffLimit: 2
  template:
    metadata:
      labels:
        app: triptych-restore
    spec:
      restartPolicy: Never
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - key: topology.kubernetes.io/zone
                    operator: In
                    values:
                      - ${PLACE}
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      containers:
        - name: restore
          image: registry.example/triptych
          command:
            - sh
            - -c
            - install -m 600 /secrets/* /run/triptych && exec node_modules/.bin/triptych "$0" "$@"
          # For a point-in-time restore, add --at and a time such as 2026-12-24T18:00:00Z. Use the same time in every zone.
          args:
            - restore
            - --from
            - s3://my-bucket/films
          env:
            - name: TRIPTYCH_NODE_ID
              value: store-${ZONE}-0
            - name: TRIPTYCH_ZONE
              value: zone-${ZONE}
            - name: TRIPTYCH_BACKUP_KEY
              value: /run/triptych/backup.key
            - name: AWS_REGION
              value: eu-west-1
          envFrom:
            - configMapRef:
                name: triptych
            - secretRef:
                name: triptych-bucket
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secrets
              mountPath: /secrets
            - name: keys
              mountPath: /run/triptych
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: data-store-${ZONE}-0
        - name: secrets
          projected:
            sources:
              - secret:
                  name: triptych
              - secret:
                  name: triptych-backup
        - name: keys
          emptyDir:
            medium: Memory
