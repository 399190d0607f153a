# Restores the store node of one zone from the backup that backup.yaml makes, into the volume that zone.yaml then uses. The volume must not exist
# yet. The secrets are those of the old cluster. In cluster.yaml, give the new one a TRIPTYCH_CLUSTER_ID of its own, apply it, and then this file for
# each zone:
#
#     ZONE=a PLACE=eu-west-1a envsubst < restore.yaml | kubectl apply -f -
#
# Apply zone.yaml once `kubectl wait --for=condition=complete job/restore-a` and the others are done.
#
# The new cluster has no backups yet, since each place has those of one cluster. Name another one after --to in backup.yaml, such as
# s3://my-bucket/films-2, and apply that file again.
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
          # With --at 2026-12-24T18:00:00Z, the lists of that time.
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
