apiVersion: batch/v1
kind: Job
metadata: { name: @name@ }
spec:
  activeDeadlineSeconds: @deadline@
  # Long enough to read why a pod failed.
  ttlSecondsAfterFinished: 30
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      serviceAccountName: @account@
      # Time to heal, to judge and to fetch the store after an eviction or the deadline.
      terminationGracePeriodSeconds: 120
      # The pod's first process then reaps orphans.
      shareProcessNamespace: true
      containers:
        - name: tribunal
          image: @image@
          workingDir: /tribunal-job
          command: [tribunal, job, supervise, --]
          args: @arguments@
          envFrom: @secrets@
          terminationMessagePolicy: FallbackToLogsOnError
          # As much processor as a node, so that on a busy machine neither starves the other.
          resources:
            requests: { cpu: 100m, memory: 512Mi }
          volumeMounts: @mounts@
      volumes:
        - { name: job, emptyDir: {} }
