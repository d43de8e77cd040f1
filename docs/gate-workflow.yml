# For GitHub Actions; see docs/guides/gate.md of spillway. Copy it to .github/workflows/gate.yml, and name spillway's repository and commit.
on:
  pull_request:
  merge_group: # a merge queue needs the check too
  push: {branches: [main]} # your default branch; it fills the cache that pull requests read, and adds to the history
permissions: {contents: read, pull-requests: write} # the second only for a comment
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 45 # the installation, 15 minutes of pairs, and the drills
    env:
      SPILLWAY_UNDECIDED: pass # a time that a shared runner leaves undecided is named, and blocks a merge only if it measured clearly worse
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: OWNER/spillway@COMMIT # after the steps that install your toolchain
        with:
          profile: load/spillway.yaml
          command: ${{ github.event_name == 'push' && 'setup' || 'gate' }} # replace 'gate' with 'check' to judge only the scenarios, or with 'drill' to run only the drills
  history: # keeps a CSV file and its page in the branch spillway-history; delete this job to do without
    if: github.event_name == 'push'
    needs: gate
    permissions: {contents: write}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: OWNER/spillway@COMMIT # after the steps that install your toolchain
        with: {profile: load/spillway.yaml, command: history}
