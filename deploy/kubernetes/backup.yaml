# Takes an incremental backup to a bucket every 15 minutes; see docs/operate/backup.md. Create the encryption key first, and keep a
# copy of it outside the cluster:
#
#     openssl rand -hex 32 > backup.key
#     kubectl create secret generic triptych-backup --from-file=backup.key
#     kubectl create secret generic triptych-bucket --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
#     kubectl apply -f backup.yaml
apiVersion: batch/v1
kind: CronJob
metadata:
  name: backup
spec:
  schedule: "*/15 * * * *"
  # If runs overlap, the first to finish adds its restore point, and the others retry or fail. With Forbid, a pod on a lost node
  # could block all later runs, because its Job might never end. Replace would kill any full copy that takes more than 15 minutes,
  # but you must use it if the server lacks conditional writes, as Backblaze B2 does.
  concurrencyPolicy: Allow
  startingDeadlineSeconds: 600
  jobTemplate:
    spec:
      # A failed run is not retried, because the next scheduled run copies whatever is missing.
      backoffLimit: 0
      # Stops a stuck run. The deadline must be long enough for a full copy. At the default --mb-per-second, a backup copies about
      # 55 GB an hour.
      activeDeadlineSeconds: 10800
      template:
        metadata:
          labels:
            app: triptych-backup
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
          containers:
            - name: backup
              image: registry.example/triptych
              command:
                - sh
                - -c
                - install -m 600 /secrets/* /run/triptych && exec node_modules/.bin/triptych "$0" "$@"
              args:
                - backup
                - --to
                - s3://my-bucket/films
                - --keep
                - 30d
              env:
                - name: TRIPTYCH_BACKUP_KEY
                  value: /run/triptych/backup.key
                - name: AWS_REGION
                  value: eu-west-1
              envFrom:
                - configMapRef:
                    name: triptych
                - secretRef:
                    name: triptych-bucket
              resources:
                requests:
                  cpu: 100m
                  memory: 256Mi
              volumeMounts:
                - name: secrets
                  mountPath: /secrets
                - name: keys
                  mountPath: /run/triptych
                # Files are staged here, one at a time.
                - name: scratch
                  mountPath: /tmp
          volumes:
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
            - name: scratch
              emptyDir: {}
