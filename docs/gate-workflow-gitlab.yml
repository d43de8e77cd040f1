# For GitLab CI/CD; see docs/guides/gate.md of spillway. Copy it into .gitlab-ci.yml, and name spillway's repository and commit (all 40 digits).
workflow:
  auto_cancel: {on_new_commit: interruptible} # by default, nothing is cancelled once a job that is not interruptible has started
gate:
  image: golang:1.27-bookworm # install your toolchain in a before_script
  timeout: 45m # the installation, 15 minutes of pairs, and the drills
  interruptible: true
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      variables: {SPILLWAY_JOB: setup} # only fills the cache
      interruptible: false
  variables:
    SPILLWAY_REPOSITORY: ""
    SPILLWAY_COMMIT: ""
    SPILLWAY_JOB: gate # or drill, which needs no base
    SPILLWAY_UNDECIDED: pass # a time that a shared runner leaves undecided is named, and blocks a merge only if it measured clearly worse
    GIT_DEPTH: "0" # only gate needs the history
    XDG_CACHE_HOME: $CI_PROJECT_DIR/.cache
  cache: {key: spillway-$SPILLWAY_COMMIT, paths: [.cache/bin, .cache/spillway/root], when: always}
  script:
    - mkdir -p .cache/bin && echo '*' >.cache/.gitignore
    - test -x .cache/bin/spillway || (cd "$(mktemp -d)" && git init -q && git fetch -q --depth 1 "${SPILLWAY_REPOSITORY:?}" "${SPILLWAY_COMMIT:?}" &&
      git checkout -q FETCH_HEAD && make setup && cp bin/spillway "$CI_PROJECT_DIR/.cache/bin")
    - |
      set -- --markdown gate.md --junit gate.xml -o gate-runs
      if [ "$SPILLWAY_JOB" = gate ] || [ "$SPILLWAY_JOB" = history ]; then
        base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
        if [ -z "$base" ]; then
          # Before its first push, a branch is at a commit of zeros. The default branch is then compared with itself.
          case $CI_COMMIT_BEFORE_SHA in *[!0]*) from=$CI_COMMIT_BEFORE_SHA ;; *) from=refs/heads/$CI_DEFAULT_BRANCH ;; esac
          base=refs/spillway/base
          git fetch -q --no-tags origin "+$from:$base"
        fi
        set -- "$@" --base "$base" --max-time 15m
      fi
    - |
      kept() { git -C .cache/kept -c user.name=spillway -c user.email=spillway@invalid "$@"; }
      if [ "$SPILLWAY_JOB" = history ]; then
        git init -q .cache/kept
        test -z "$(kept ls-remote "$CI_REPOSITORY_URL" refs/heads/spillway-history)" || kept pull -q "$CI_REPOSITORY_URL" spillway-history
        # The change is merged, so its verdict (3, 4 or 5) does not fail the job.
        .cache/bin/spillway gate load/spillway.yaml "$@" --drills none --csv .cache/kept/history.csv || case $? in [345]) ;; *) exit 1 ;; esac
        if [ -n "$(kept status --porcelain)" ]; then
          .cache/bin/spillway report .cache/kept/history.csv --format html -o .cache/kept/history.html
          kept add --all
          kept commit -q -m "Gate $(git rev-parse HEAD)"
          kept push -q "$CI_REPOSITORY_URL" HEAD:refs/heads/spillway-history
        fi
      fi
    - test "$SPILLWAY_JOB" = setup || test "$SPILLWAY_JOB" = history || .cache/bin/spillway "$SPILLWAY_JOB" load/spillway.yaml "$@"
  artifacts:
    when: always
    expose_as: spillway gate
    paths: [gate.md, gate-runs/]
    exclude: ["gate-runs/**/private/**/*"] # copies of captured messages and seeds
    reports: {junit: gate.xml}
history: # keeps history.csv and its page in the branch spillway-history, for which job tokens must be allowed to push; delete this job to do without
  extends: gate
  needs: [{job: gate, artifacts: false}]
  resource_group: spillway-history
  interruptible: false
  rules:
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  variables: {SPILLWAY_JOB: history}
