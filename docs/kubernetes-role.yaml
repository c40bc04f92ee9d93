# The least rights for `tribunal run --cluster kubernetes`, in one namespace:
#   kubectl --context CONTEXT --namespace NAMESPACE apply --filename kubernetes-role.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: tribunal }
rules:
  # All runs. A Role can read only its own namespace, and cannot label it.
  - { apiGroups: [""], resources: [namespaces], verbs: [get] }
  - { apiGroups: [""], resources: [pods], verbs: [get, list] }
  - { apiGroups: [""], resources: [pods/exec], verbs: [create, get] }
  # Optional: to wait while an autoscaler adds a machine, and to see that a probe caused a restart.
  - { apiGroups: [""], resources: [events], verbs: [list] }
  # Pods that a run creates.
  - { apiGroups: [""], resources: [pods], verbs: [create] }
  - { apiGroups: [batch], resources: [jobs], verbs: [create, get, list, patch, delete] }
  # Pods that run already (--selector).
  - { apiGroups: [""], resources: [pods/ephemeralcontainers], verbs: [get, patch] }
  - { apiGroups: [""], resources: [pods/log], verbs: [get] }
  - { apiGroups: [""], resources: [services], verbs: [list] }
  # --nemesis delete-pod. Without watch, a crash during the deletion may stay unseen.
  - { apiGroups: [""], resources: [pods], verbs: [delete, watch] }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: tribunal }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: tribunal }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: tribunal }
subjects: [{ kind: ServiceAccount, name: tribunal }]
