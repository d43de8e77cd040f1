# One run on several machines of a cluster, see docs/reference/servers.md:
#
#   cp deploy/kubernetes/access.env.example deploy/kubernetes/access.env     # and write your token and addresses into it
#   kubectl -n spillway delete jobs --all --cascade=foreground; kubectl apply -k deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: spillway
resources: [namespace.yaml, lead.yaml, load.yaml, work.yaml, service.yaml, network.yaml, results.yaml]
configMapGenerator:
  - name: settings
    options: {disableNameSuffixHash: true}
    literals:
      - SPILLWAY_PROFILE=steady
      - SPILLWAY_LOAD_INSTANCES=3
      - SPILLWAY_WORK_INSTANCES=2
  # A profile of your own is a file beside this one, and above SPILLWAY_PROFILE=profiles/own.yaml:
  # - {name: profiles, files: [own.yaml]}
secretGenerator:
  - name: access
    options: {disableNameSuffixHash: true}
    envs: [access.env]
images:
  - {name: spillway, newName: registry.example/spillway, newTag: "1"} # where your cluster finds the image that `docker build .` has made
replacements: # so that each number stands in one place
  - source: {kind: ConfigMap, name: settings, fieldPath: data.SPILLWAY_LOAD_INSTANCES}
    targets: [{select: {kind: Job, name: spillway-load}, fieldPaths: [spec.parallelism, spec.completions]}]
  - source: {kind: ConfigMap, name: settings, fieldPath: data.SPILLWAY_WORK_INSTANCES}
    targets: [{select: {kind: Job, name: spillway-work}, fieldPaths: [spec.parallelism, spec.completions]}]
