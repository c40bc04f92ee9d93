# The nights of a campaign, written by `tribunal job kubernetes`; see `tribunal help campaigns`.
#   kubectl --context CONTEXT --namespace NAMESPACE apply --server-side --filename THIS
apiVersion: batch/v1
kind: CronJob
metadata: { name: @name@ }
spec:
  schedule: @cron@
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: @keep@
  failedJobsHistoryLimit: @keep@
  jobTemplate:
    spec:
      completionMode: Indexed
      completions: @shards@
      parallelism: @parallel@
      activeDeadlineSeconds: @deadline@
      backoffLimitPerIndex: @attempts@
      podFailurePolicy:
        rules:
          # First, so that an evicted shard continues whatever its exit code.
          - action: Ignore
            onPodConditions: [{ type: DisruptionTarget, status: "True" }]
          # These are results. Only interrupted and killed shards start again.
          - action: FailIndex
            onExitCodes: { operator: In, values: [1, 2, 3, 4, 5, 64, 65, 69, 70] }
      template:
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 120
          automountServiceAccountToken: false
          # The pod's first process then reaps the orphans of killed nodes.
          shareProcessNamespace: true
          securityContext: @pod-security@
          containers:
            - name: tribunal
              image: @image@
              securityContext: @container-security@
              workingDir: /tribunal/work
              command:
                - tribunal
                - job
                - shard
                - --store=/tribunal/stores
                - --unpack=/tribunal/campaign/files
                - --night=$(JOB_NAME)-$(JOB_UID)
                - --index=$(JOB_COMPLETION_INDEX)
                - --failures=$(JOB_FAILURES)
                - --merge=/dev/termination-log
              args: @arguments@
              envFrom: @secrets@
              env:
                - name: JOB_NAME
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.labels['batch.kubernetes.io/job-name']
                - name: JOB_UID
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.labels['batch.kubernetes.io/controller-uid']
                - name: JOB_FAILURES
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['batch.kubernetes.io/job-index-failure-count']
              resources:
                requests: { cpu: @cpus@, memory: @memory@Mi }
              volumeMounts:
                - { name: campaign, mountPath: /tribunal/campaign }
                - { name: work, mountPath: /tribunal/work }
                - { name: stores, mountPath: /tribunal/stores }
          volumes:
            - { name: campaign, configMap: { name: @name@ } }
            - { name: work, emptyDir: {} }
            - { name: stores, persistentVolumeClaim: { claimName: @claim@ } }
---
# The campaign file and the folders that it names.
apiVersion: v1
kind: ConfigMap
metadata: { name: @name@ }
binaryData:
  files: @files@
