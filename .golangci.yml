# golangci-lint, at the version of tools/lint.sh. Every linter is listed by name, so that a new release of the
# tool cannot change the rules. Every deviation from the defaults has a reason.
version: "2"

run:
  timeout: 1h # a cold build with the CPU time that the tests of .ci/run leave
  tests: true
  build-tags: [servers, all]
  modules-download-mode: readonly # linting never changes go.mod

linters:
  default: none
  enable:
    # Defects.
    - bodyclose # an HTTP body that stays open keeps its connection
    - copyloopvar
    - durationcheck # seconds times seconds
    - errcheck
    - errorlint # errors.Is and errors.As, and %w: nothing is compared or matched by text
    - exptostd
    - fatcontext
    - govet
    - ineffassign
    - makezero
    - nilerr
    - noctx # every request and listener can be cancelled
    - nosprintfhostport # IPv6
    - reassign # package variables are tables and bounds, never written to
    - rowserrcheck
    - sqlclosecheck
    - staticcheck # holds what used to be gosimple and stylecheck
    - unconvert
    - unused
    - usestdlibvars
    - wastedassign
    # The shape that ARCHITECTURE.md describes.
    - depguard # the import graph, below
    - forbidigo # no sleeping, no exits, below
    - gochecknoinits # nothing registers itself
    - funlen
    - cyclop
    - gocognit
    - nestif
    # How it reads.
    - errname
    - godox # no notes about work that is left: the tracker has those
    - gocritic
    - intrange
    - misspell
    - nakedret
    - nolintlint # an exception names its linter and its reason
    - predeclared
    - revive
    - unparam
    - whitespace
    # Tests.
    - paralleltest
    - testifylint # in case testify is ever added
    - thelper
    - usetesting

  # Considered and rejected:
  #   contextcheck    cleanup outlives its caller's context on purpose, and has its own timeout
  #   err113          every error would need a sentinel, also those that no caller distinguishes
  #   exhaustive      a default branch says what happens to the rest; the zero value is invalid by design
  #   exhaustruct     the zero value of an options field means its default, and says so
  #   gochecknoglobals  tables, and bounds that Go has no constants for, look mutable to it; reassign watches writes
  #   gosec           its findings here are file modes of public results and conversions that tests hold in range
  #   ireturn         the broker port returns interfaces on purpose
  #   lll             comments wrap at 100 columns; code and messages may be longer
  #   mnd             a number with a name is asked for where it is a bound (see CONTRIBUTING.md), not everywhere
  #   nonamedreturns  names document results of one type
  #   recvcheck       heap.Interface wants both kinds of receiver
  #   testpackage     both kinds are of use: from outside by default, from inside for guards that are not exported
  #   tparallel       subtests that share one server go in turn
  #   varnamelen      short names for short scopes
  #   wrapcheck       an error is wrapped where operation and identity are known, once
  #   wsl             blank lines are a matter of taste

  settings:
    cyclop:
      max-complexity: 15 # a switch over a closed set may have a dozen cases; logic stays below
    funlen:
      lines: -1 # a limit on lines rewards crowded ones
      statements: 50
    gocognit:
      min-complexity: 25
    nestif:
      min-complexity: 5

    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait on a condition, a timer or a context (in tests too), so that a stop ends the wait
        - pattern: ^os\.Exit$
          msg: only cmd exits; return an error with an exit code
        - pattern: ^log\.(Fatal|Panic).*$
          msg: return an error
        - pattern: ^fmt\.Print.*$
          msg: print to the writer that was passed in
        - pattern: ^csv\.NewWriter$
          msg: use textfile.NewTableWriter, so that a spreadsheet evaluates no text
        - pattern: ^time\.(Now|Since|Until|After|AfterFunc|Tick|NewTimer|NewTicker)$
          msg: validate has no clock; put the time into the evidence
        - pattern: ^validate\.Findings\.(Broken|HostIssue|Missed|Cause)$
          msg: only validate judges; pass it the evidence
        - pattern: ^strings\.(Contains|Index)$
          msg: a judge reads values, not sentences; record the fact in the result

    gocritic:
      enabled-tags: [diagnostic, performance]
      disabled-checks:
        - filepathJoin # paths inside a Debian tree are written in full
        - sloppyReassign # `if err = f()` where err is a named result
        - hugeParam # events and options travel by value on purpose: they are copied, never shared
        - rangeValCopy # the same

    govet:
      enable-all: true
      disable:
        - fieldalignment # fields stand in the order in which they are read
        - shadow # `err` in an inner scope is ordinary Go; staticcheck finds the harmful ones

    misspell:
      locale: UK
      ignore-rules:
        - analyze # words of SQL, of the standard library, of command lines and of CI services
        - artifact
        - artifacts
        - canceled
        - color
        - sanitize
        - serialization
        - serialize
        - utilization # the key in result.json
        - signaled
        - materialized

    nolintlint:
      require-explanation: true
      require-specific: true
      allow-unused: false

    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: early-return
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported # doc comments that begin with the name
          arguments: [disableChecksOnConstants] # "Confirmed: the broker took responsibility" reads better in a list
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: time-naming # no units in the names of durations
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
        - name: var-declaration
        - name: var-naming

    staticcheck:
      checks: [all, -ST1000, -ST1003, -ST1020, -ST1021, -ST1022, -QF*] # revive has the first five; QF are rewrites, not defects

    usetesting:
      context-background: false # a cleanup runs after the test's context has ended
      os-mkdir-temp: false # t.TempDir is too long a path for a Unix socket
      os-temp-dir: true

    paralleltest:
      ignore-missing-subtests: true # see tparallel above

    # The architecture, as ARCHITECTURE.md states it. Tests are exempt unless a rule omits !$test.
    depguard:
      rules:
        # The order of imports: a directory may be imported only by itself and by those after it, which its rule lists.
        # A new directory needs a rule, and its name in each rule above that one.
        order-sys: { deny: [{ pkg: spillway/internal/sys }], files: [&internal "**/internal/**", "!$test", "!**/internal/{sys,secret,stack,input,envelope,profile,broker,event,postgres,result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-secret: { deny: [{ pkg: spillway/internal/secret }], files: [*internal, "!$test", "!**/internal/{secret,stack,input,envelope,profile,broker,event,postgres,result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-stack: { deny: [{ pkg: spillway/internal/stack }], files: [*internal, "!$test", "!**/internal/{stack,input,envelope,profile,broker,event,postgres,result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-input: { deny: [{ pkg: spillway/internal/input }], files: [*internal, "!$test", "!**/internal/{input,envelope,profile,broker,event,postgres,result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-envelope: { deny: [{ pkg: spillway/internal/envelope }], files: [*internal, "!$test", "!**/internal/{envelope,profile,broker,event,postgres,result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-profile: { deny: [{ pkg: spillway/internal/profile }], files: [*internal, "!$test", "!**/internal/{profile,broker,event,postgres,result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-broker: { deny: [{ pkg: spillway/internal/broker }], files: [*internal, "!$test", "!**/internal/{broker,event,postgres,result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-event: { deny: [{ pkg: spillway/internal/event }], files: [*internal, "!$test", "!**/internal/{event,postgres,result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-postgres: { deny: [{ pkg: spillway/internal/postgres }], files: [*internal, "!$test", "!**/internal/{postgres,result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-result: { deny: [{ pkg: spillway/internal/result }], files: [*internal, "!$test", "!**/internal/{result,settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-settings: { deny: [{ pkg: spillway/internal/settings }], files: [*internal, "!$test", "!**/internal/{settings,validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-validate: { deny: [{ pkg: spillway/internal/validate }], files: [*internal, "!$test", "!**/internal/{validate,upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-upgrade: { deny: [{ pkg: spillway/internal/upgrade$ }], files: [*internal, "!$test", "!**/internal/{upgrade,lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-lifecycle: { deny: [{ pkg: spillway/internal/lifecycle }], files: [*internal, "!$test", "!**/internal/{lifecycle,observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-observe: { deny: [{ pkg: spillway/internal/observe }], files: [*internal, "!$test", "!**/internal/{observe,fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-fault: { deny: [{ pkg: spillway/internal/fault }], files: [*internal, "!$test", "!**/internal/{fault,traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-traffic: { deny: [{ pkg: spillway/internal/traffic }], files: [*internal, "!$test", "!**/internal/{traffic,sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-sut: { deny: [{ pkg: spillway/internal/sut }], files: [*internal, "!$test", "!**/internal/{sut,model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-model: { deny: [{ pkg: spillway/internal/model }], files: [*internal, "!$test", "!**/internal/{model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-analysis: { deny: [{ pkg: spillway/internal/analysis }], files: [*internal, "!$test", "!**/internal/{model,analysis,drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-drill: { deny: [{ pkg: spillway/internal/drill }], files: [*internal, "!$test", "!**/internal/{drill,report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-report: { deny: [{ pkg: spillway/internal/report }], files: [*internal, "!$test", "!**/internal/{report,run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-run: { deny: [{ pkg: spillway/internal/run }], files: [*internal, "!$test", "!**/internal/{run,console,loader,draft,doctor,experiment,cli}/**"] }
        order-console: { deny: [{ pkg: spillway/internal/console }], files: [*internal, "!$test", "!**/internal/{console,loader,draft,doctor,experiment,cli}/**"] }
        order-loader: { deny: [{ pkg: spillway/internal/loader }], files: [*internal, "!$test", "!**/internal/{loader,draft,doctor,experiment,cli}/**"] }
        order-draft: { deny: [{ pkg: spillway/internal/draft }], files: [*internal, "!$test", "!**/internal/{draft,doctor,experiment,cli}/**"] }
        order-doctor: { deny: [{ pkg: spillway/internal/doctor }], files: [*internal, "!$test", "!**/internal/{doctor,experiment,cli}/**"] }
        order-experiment: { deny: [{ pkg: spillway/internal/experiment }], files: [*internal, "!$test", "!**/internal/{experiment,cli}/**"] }
        order-cli:
          list-mode: lax
          files: ["**/*.go", "!**/internal/cli/**", "!**/cmd/**", "!$test"]
          deny: [{ pkg: spillway/internal/cli, desc: only cmd imports the command line }]
        only-runs-start-services-and-servers:
          list-mode: lax
          files:
            - "**/*.go"
            - "!**/cmd/**"
            - "!**/internal/{cli,doctor,experiment,fault/injector,loader,run,stack,sut}/**"
            - "!**/{brokertest,jetstreamtest}/**"
            - "!**/tools/{debiankeys,lab}/**"
            - "!$test"
          deny:
            - { pkg: spillway/internal/sut, desc: take what is needed as a parameter }
            - { pkg: spillway/internal/stack, desc: take server addresses }
        validate-is-pure: # no socket, file, lock or context; forbidigo keeps the clock out
          list-mode: strict
          files: ["**/internal/validate/**", "!$test"]
          allow:
            - cmp$
            - encoding/json$
            - errors$
            - fmt$
            - iter$
            - maps$
            - math$
            - math/bits$
            - regexp$
            - slices$
            - strconv$
            - strings$
            - time$
            - spillway/internal/broker$
            - spillway/internal/broker/rabbit/frame$
            - spillway/internal/event$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/result/describe$
            - spillway/internal/sys/sparse$
            - spillway/internal/validate
            - spillway/workers/retry$
        analysis-reads-results: # and never touches a server
          list-mode: strict
          files: ["**/internal/analysis/**", "!**/*test/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/HdrHistogram/hdrhistogram-go$
            - github.com/aclements/go-moremath/stats$
            - spillway/internal/analysis
            - spillway/internal/model
            - spillway/internal/broker/topology$
            - spillway/internal/sys/fspath$
            - spillway/internal/sys/interrupt$
            - spillway/internal/sys/owned$
            - spillway/internal/sys/wholefile$
            - spillway/internal/input
            - spillway/internal/secret$
            - spillway/internal/upgrade
            - spillway/internal/observe/latency$
            - spillway/internal/observe/storm$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/result/describe$
            - spillway/internal/result/exit$
            - spillway/internal/settings$
            - spillway/internal/validate$ # stored repeats the checks that early releases did not save
            - spillway/internal/validate/rows$
            - spillway/internal/validate/trial$
            - spillway/internal/validate/values$
            - spillway/loadgen/arrival$
            - spillway/workers/
        model-only-predicts: # of analysis, it has only the packages that import none of the others
          list-mode: strict
          files: ["**/internal/model/**", "!$test"]
          allow:
            - $gostd
            - github.com/HdrHistogram/hdrhistogram-go$
            - golang.org/x/sync/errgroup$
            - spillway/internal/analysis/format$
            - spillway/internal/analysis/stats$
            - spillway/internal/analysis/unfinished$
            - spillway/internal/broker/ackbatch$
            - spillway/internal/broker/topology$
            - spillway/internal/model
            - spillway/internal/observe/latency$
            - spillway/internal/observe/storm$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/result/describe$
            - spillway/internal/settings$
            - spillway/loadgen/
            - spillway/workers/
        observe-only-records:
          list-mode: lax
          files: ["**/internal/observe/**", "!$test"]
          allow: [spillway/loadgen/arrival$] # the monitor records the offered rate
          deny:
            - { pkg: spillway/loadgen, desc: observers receive events }
            - { pkg: spillway/workers$, desc: observers receive events }
        auditor-is-independent: # it shares no code with the ledger or the drivers
          list-mode: lax
          files: ["**/internal/drill/auditor/**", "!$test"]
          deny:
            - { pkg: spillway/internal/observe, desc: the auditor keeps its own account }
            - { pkg: spillway/internal/validate, desc: the auditor keeps its own account }
            - { pkg: spillway/internal/broker/, desc: the auditor uses the client libraries directly }
            - { pkg: spillway/internal/postgres, desc: the auditor uses the client libraries directly }
            - { pkg: spillway/internal/envelope, desc: the auditor decodes messages itself }
        loadgen-never-imports-workers:
          list-mode: lax
          files: ["**/loadgen/**"]
          deny: [{ pkg: spillway/workers, desc: producer and workers meet only at the broker }]
        workers-never-import-loadgen:
          list-mode: lax
          files: ["**/workers/**"]
          deny: [{ pkg: spillway/loadgen, desc: producer and workers meet only at the broker }]
        order-loadgen-and-workers: # they come after result
          list-mode: lax
          files: ["**/internal/{sys,secret,stack,input,envelope,profile,broker,event,postgres,result}/**", "!$test"]
          deny:
            - { pkg: spillway/loadgen, desc: higher layer }
            - { pkg: spillway/workers, desc: higher layer }
        loadgen-and-workers-import-lower-layers:
          list-mode: lax
          files: ["**/{loadgen,workers}/**", "!$test"]
          allow: [spillway/internal/broker, spillway/internal/envelope, spillway/internal/event, spillway/internal/input, spillway/internal/postgres, spillway/internal/secret, spillway/internal/sys]
          deny: [{ pkg: spillway/internal, desc: higher layer }]
        drivers-are-opened-in-one-place:
          list-mode: lax
          files: ["**/*.go", "!**/internal/broker/**", "!**/tools/**", "!$test"]
          allow: [spillway/internal/broker/rabbit/frame$]
          deny:
            - { pkg: spillway/internal/broker/jetstream, desc: use internal/broker/drivers }
            - { pkg: spillway/internal/broker/kafka, desc: use internal/broker/drivers }
            - { pkg: spillway/internal/broker/rabbit, desc: use internal/broker/drivers }
            - { pkg: spillway/internal/broker/sqs, desc: use internal/broker/drivers }
        clients-only-in-drivers: # and in the stack's readiness probes and the auditor
          list-mode: lax
          files:
            - "**/*.go"
            - "!**/internal/broker/{jetstream,kafka,rabbit,sqs}/**"
            - "!**/internal/{stack,drill/auditor}/**"
            - "!**/examples/**"
            - "!**/tools/overloaded/**" # a user's service
            - "!$test"
          deny:
            - { pkg: github.com/aws/, desc: use the interfaces of internal/broker }
            - { pkg: github.com/nats-io, desc: use the interfaces of internal/broker }
            - { pkg: github.com/rabbitmq/amqp091-go, desc: use the interfaces of internal/broker }
            - { pkg: github.com/twmb/franz-go, desc: use the interfaces of internal/broker }
        standard-library-only:
          list-mode: strict
          files:
            - "**/internal/{model/queueing,broker/rabbit/frame,broker/topology,envelope,secret,sys/sparse,upgrade/retired}/*.go"
            - "**/loadgen/random/*.go"
            - "**/workers/{breaker,retry,scale}/*.go"
            - "**/tools/lab/tap/*.go" # the independent observer of make lab STUDY=calibrate
            - "!$test"
          allow: [$gostd]
        single-goroutine: # tools/test.sh compiles these without the race detector
          list-mode: lax
          files:
            - "**/internal/analysis/**"
            - "!**/internal/analysis/plan/**"
            - "**/internal/model/sim/*.go"
            - "**/internal/postgres/migration/*.go"
          deny:
            - { pkg: sync, desc: first remove the package from -race=false in tools/test.sh }
            - { pkg: golang.org/x/sync, desc: first remove the package from -race=false in tools/test.sh }

  exclusions:
    generated: strict
    rules:
      # The places that end the process, and the test mains, which have to.
      - { linters: [forbidigo], path: ^(cmd|tools|grafana/generator)/, text: os\.Exit }
      - { linters: [forbidigo], path: main_test\.go$, text: os\.Exit }
      # Tests wait on conditions in small sleeps, bounded by a deadline; outside tests nothing sleeps.
      - { linters: [forbidigo, noctx], path: '(_test\.go$|(postgres|rabbit)test/)', text: 'time\.|net\.' }
      - { linters: [forbidigo], path: ^tools/overloaded/, text: time\.Sleep } # its handlers block, as a user's do
      # The boundary between observe and validate.
      - { linters: [forbidigo], path-except: ^internal/validate/, text: validate has no clock }
      - { linters: [forbidigo], path: '(^internal/validate/|_test\.go$)', text: only validate judges }
      # The judges of gates and drills search no text.
      - { linters: [forbidigo], path-except: '^internal/(validate/trial/|experiment/gaterun/drills|drill/(trial|lanes)|analysis/gate/(defects|drill|reasons|stimuli))', text: a judge reads values }
      - { linters: [forbidigo], path: _test\.go$, text: a judge reads values }
      # Only a Close after a write needs its error checked.
      - { linters: [errcheck], source: "^\\s*defer .*\\.Close\\(" }
      - { linters: [errcheck], source: "^\\s*defer os\\.Remove" }
      # A failed print must not stop the work.
      - { linters: [errcheck], text: "fmt\\.Fprint" }
      # Tests are lists of cases: long, flat, and with values in line.
      - { linters: [funlen, cyclop, gocognit, errcheck, noctx, unparam], path: _test\.go$ }
      - { linters: [gocritic], path: _test\.go$, text: stringXbytes } # texts print better when they differ
      - { linters: [thelper], path: ^internal/broker/brokertest/ } # its functions are tests, and no helpers
      - { linters: [thelper], source: 'func\(\w+ \*testing\.' } # a function literal is a case of its test, not a helper
      # The second schema of dashboards is for Grafana 13 on; files for provisioning are read in the first by all versions.
      - { linters: [staticcheck], path: ^grafana/generator/, text: "SA1019: .*Prefer using dashboardv2" }
      # Names: a list of problems is an error by its method, and Debian is a name.
      - { linters: [errname], path: ^internal/profile/problem\.go$, text: Problems }
      - { linters: [staticcheck], path: ^internal/stack/, source: '"Debian ', text: ST1005 }
      - { linters: [unparam], path: ^internal/profile/field\.go$, text: above } # from and above are a pair

formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [spillway]
