# For GitLab CI/CD; see docs/guides/gate.md of spillway. Copy it into .gitlab-ci.yml, and name spillway's repository and commit (all 40 digits).
gate:
  image: golang:1.26-bookworm # install your toolchain in a before_script
  rules: [{if: $CI_PIPELINE_SOURCE == "merge_request_event"}]
  variables: {SPILLWAY_REPOSITORY: "", SPILLWAY_COMMIT: "", GIT_DEPTH: "0", XDG_CACHE_HOME: $CI_PROJECT_DIR/.cache}
  cache: {key: spillway-$SPILLWAY_COMMIT, paths: [.cache/bin, .cache/spillway/root], when: always}
  script:
    - mkdir -p .cache/bin && echo '*' >.cache/.gitignore
    - test -x .cache/bin/spillway || (cd "$(mktemp -d)" && git init -q && git fetch -q --depth 1 "${SPILLWAY_REPOSITORY:?}" "${SPILLWAY_COMMIT:?}" &&
      git checkout -q FETCH_HEAD && make setup && cp bin/spillway "$CI_PROJECT_DIR/.cache/bin")
    - .cache/bin/spillway gate load/spillway.yaml --base "${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}"
      --max-time 15m --markdown gate.md --junit gate.xml -o gate-runs
  artifacts: {when: always, expose_as: spillway gate, paths: [gate.md, gate-runs/], reports: {junit: gate.xml}}
