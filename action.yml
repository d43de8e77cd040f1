# A GitHub Action; docs/guides/gate.md shows its use. Values reach the scripts only through env, so none is run as code.
name: spillway gate
description: Fail a pull request that makes your service slower, or lose or duplicate messages.

inputs:
  command:
    description: What to run. gate compares the change with its base. check judges the profile's settings by its scenarios, and drill injects faults; these need neither a base nor the history. history gates a push, whatever its verdict, and adds a row to the branch spillway-history. setup only fills the cache.
    default: gate
  profile:
    description: The profile of your service, relative to working-directory.
    default: load/spillway.yaml
  working-directory:
    description: The directory in which service.build and service.command run.
    default: .
  base:
    description: The branch, tag or commit to compare with. By default the target of the pull request, or the commit before a push. For the first push of a branch, it is the default branch.
    default: ${{ github.base_ref || github.event.merge_group.base_sha || github.event.before }}
  token:
    description: Fetches the history. With the permission pull-requests write, it also posts the summary as a comment. The command history needs contents write.
    default: ${{ github.token }}

runs:
  using: composite
  steps:
    - name: Prepare
      id: prepare
      shell: bash
      env:
        PROFILE: ${{ inputs.working-directory }}/${{ inputs.profile }}
        COMMAND: ${{ inputs.command }}
        BASE: ${{ inputs.base }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
        MATRIX: ${{ toJSON(matrix) }}
      run: |
        test -f "$PROFILE" || { echo "::error::The profile is missing. Check the repository out first, and set the input profile."; exit 2; }
        # Before its first push, a branch is at a commit of zeros. The default branch is then compared with itself.
        if [[ $BASE =~ ^0+$ ]]; then BASE=${DEFAULT_BRANCH:+refs/heads/$DEFAULT_BRANCH}; fi
        case $COMMAND in
          gate) name=spillway ;;
          check | drill | history | setup) name=spillway-$COMMAND ;;
          *) echo "::error::The input command must be gate, check, drill, history or setup."; exit 2 ;;
        esac
        case $COMMAND in
          gate | history) test -n "$BASE" || { echo "::error::This event has no base. Set the input base."; exit 2; } ;;
        esac
        name+=-$(printf %s "${PROFILE#./}" | tr -c 'A-Za-z0-9.' -)
        # The jobs of a matrix may share a profile. Their values keep them apart, in whatever order they are listed.
        test "$MATRIX" = null || name+=-$(printf %s "$MATRIX" | sha256sum | cut -c1-8)
        sources=$(cd "$GITHUB_ACTION_PATH" && find go.* cmd internal loadgen profiles workers -type f -print0 | sort -z | xargs -0 sha256sum | sha256sum)
        servers=${XDG_CACHE_HOME:-$HOME/.cache}/spillway/root
        test "$(id -u)" -ne 0 || servers=/var/cache/spillway/root
        {
          echo "name=$name"
          echo "base=$BASE"
          echo "out=$RUNNER_TEMP/$name"
          echo "key=spillway-$RUNNER_OS-$RUNNER_ARCH-${sources:0:16}"
          echo "servers=$servers"
        } >>"$GITHUB_OUTPUT"

    - name: Fetch the history
      if: inputs.command != 'drill' && inputs.command != 'setup'
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        BASE: ${{ steps.prepare.outputs.base }}
        TOKEN: ${{ inputs.token }}
      run: |
        # The empty value drops the header that actions/checkout may have stored.
        header=http.$GITHUB_SERVER_URL/.extraheader
        export GIT_CONFIG_COUNT=2 GIT_CONFIG_KEY_0=$header GIT_CONFIG_VALUE_0='' GIT_CONFIG_KEY_1=$header
        GIT_CONFIG_VALUE_1="Authorization: Basic $(printf x-access-token:%s "$TOKEN" | base64 -w0)"
        export GIT_CONFIG_VALUE_1
        depth=()
        test "$(git rev-parse --is-shallow-repository)" = false || depth=(--unshallow)
        git fetch --quiet --no-tags --no-recurse-submodules "${depth[@]}" origin "+${BASE#origin/}:refs/spillway/base" "$(git rev-parse HEAD)"

    - name: Restore spillway and its servers
      id: cache
      uses: actions/cache/restore@v6
      with:
        key: ${{ steps.prepare.outputs.key }}
        path: |
          ${{ runner.temp }}/spillway-bin
          ${{ steps.prepare.outputs.servers }}

    # Not with actions/setup-go, which would change the Go that builds the service.
    - name: Install spillway and its servers
      id: install
      if: steps.cache.outputs.cache-hit != 'true'
      shell: bash
      run: |
        "$GITHUB_ACTION_PATH/tools/needs.sh"
        CGO_ENABLED=0 GOTOOLCHAIN=auto GOWORK=off go build -C "$GITHUB_ACTION_PATH" -buildvcs=false -o "$RUNNER_TEMP/spillway-bin/spillway" ./cmd/spillway
        "$RUNNER_TEMP/spillway-bin/spillway" stack setup

    - name: Run spillway
      id: run
      if: inputs.command != 'history' && inputs.command != 'setup'
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        COMMAND: ${{ inputs.command }}
        PROFILE: ${{ inputs.profile }}
        OUT: ${{ steps.prepare.outputs.out }}
      run: |
        mkdir -p "$OUT"
        code=0
        flags=(--out "$OUT" --markdown "$OUT/$COMMAND.md" --junit "$OUT/$COMMAND.xml")
        case $COMMAND in
          gate) words=(gate --base refs/spillway/base --max-time "${SPILLWAY_MAX_TIME:-15m}") ;;
          check) words=(plan --check) ;;
          drill) words=(drill) ;;
        esac
        "$RUNNER_TEMP/spillway-bin/spillway" "${words[@]}" "${flags[@]}" -- "$PROFILE" || code=$?
        test -s "$OUT/$COMMAND.md" || echo "**NO VERDICT**: spillway ended with exit code $code. The job's log has the reason." >"$OUT/$COMMAND.md"
        cat "$OUT/$COMMAND.md" >>"$GITHUB_STEP_SUMMARY"
        exit "$code"

    - name: Add to the trend
      if: inputs.command == 'history'
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        PROFILE: ${{ inputs.profile }}
        NAME: ${{ steps.prepare.outputs.name }}
        OUT: ${{ steps.prepare.outputs.out }}
        TOKEN: ${{ inputs.token }}
      run: |
        spillway=$RUNNER_TEMP/spillway-bin/spillway
        origin=$(git remote get-url origin)
        branch='spillway-history'
        kept() {
          GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=http.$GITHUB_SERVER_URL/.extraheader \
            GIT_CONFIG_VALUE_0="Authorization: Basic $(printf x-access-token:%s "$TOKEN" | base64 -w0)" \
            git -C "$OUT.kept" -c user.name=spillway -c user.email=spillway@invalid "$@"
        }
        git init --quiet "$OUT.kept"
        test -z "$(kept ls-remote "$origin" "refs/heads/$branch")" || kept pull --quiet "$origin" "$branch"
        # The change is merged, so its verdict (3, 4 or 5) does not fail the job.
        env -u TOKEN "$spillway" gate --out "$OUT" --csv "$OUT.kept/$NAME.csv" --base refs/spillway/base --drills none \
          --max-time "${SPILLWAY_MAX_TIME:-15m}" -- "$PROFILE" || [[ $? = [345] ]]
        test -n "$(kept status --porcelain)" || { echo "::warning::The gate added no row to the history."; exit 0; }
        "$spillway" report "$OUT.kept/$NAME.csv" --format markdown >>"$GITHUB_STEP_SUMMARY"
        "$spillway" report "$OUT.kept/$NAME.csv" --format html --out "$OUT.kept/$NAME.html"
        kept add --all
        kept commit --quiet --message "Gate $(git rev-parse HEAD)"
        # The jobs of other profiles push their own files meanwhile.
        for _ in 1 2 3 4 5; do
          kept push --quiet "$origin" "HEAD:refs/heads/$branch" && exit 0
          kept pull --quiet --rebase "$origin" "$branch" || break
        done
        echo "::error::The branch $branch was not updated, which needs the permission contents: write."
        exit 1

    - name: Comment
      if: ${{ !cancelled() && steps.run.outcome != 'skipped' && github.event.pull_request.number }}
      shell: bash
      env:
        TOKEN: ${{ inputs.token }}
        COMMAND: ${{ inputs.command }}
        NUMBER: ${{ github.event.pull_request.number }}
        COMMIT: ${{ github.event.pull_request.head.sha }}
        MATRIX: ${{ toJSON(matrix) }}
        MARKER: <!-- ${{ steps.prepare.outputs.name }} -->
        OUT: ${{ steps.prepare.outputs.out }}
      run: |
        api() { curl --silent --fail --max-time 30 --header @<(echo "Authorization: Bearer $TOKEN") "${@:2}" "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/issues/$1"; }
        earlier() {
          for ((page = 1; ; page++)); do
            comments=$(api "$NUMBER/comments?per_page=100&page=$page") || return
            id=$(jq 'first(.[] | select(.user.type == "Bot" and (.body | startswith(env.MARKER))).id)' <<<"$comments") || return
            test -z "$id" && test "$(jq length <<<"$comments")" -eq 100 || return 0
          done
        }
        comment() {
          earlier || return
          # shellcheck disable=SC2016 # the backticks are Markdown
          JOB=$(jq --raw-output 'values | " and the matrix `" + (tojson | gsub("`"; "")) + "`"' <<<"$MATRIX") && export JOB
          request=("$NUMBER/comments")
          test -z "$id" || request=("comments/$id" --request PATCH)
          # A job that is cancelled or times out leaves the previous comment, so each names its commit.
          jq --raw-input --slurp '{body: (env.MARKER + "\n" + . + "\nFor commit " + env.COMMIT + env.JOB + ".\n")}' "$OUT/$COMMAND.md" | api "${request[@]}" --header 'Content-Type: application/json' --data-binary @- --output /dev/null
        }
        comment || echo "::notice::The summary was not posted as a comment, which needs the permission pull-requests: write."

    - name: Keep the runs
      if: ${{ !cancelled() && steps.run.outcome != 'skipped' }}
      uses: actions/upload-artifact@v7
      with:
        name: ${{ steps.prepare.outputs.name }}
        # Without the copies of captured messages and seeds.
        path: |
          ${{ steps.prepare.outputs.out }}
          !${{ steps.prepare.outputs.out }}/**/private/**
        overwrite: true

    # After the command, which may have installed another broker.
    - name: Save spillway and its servers
      if: ${{ !cancelled() && steps.install.outcome == 'success' }}
      uses: actions/cache/save@v6
      with:
        key: ${{ steps.prepare.outputs.key }}
        path: |
          ${{ runner.temp }}/spillway-bin
          ${{ steps.prepare.outputs.servers }}
