# golangci-lint, version 2.15.0 (pinned in the Makefile). Every linter is listed by name, so that a new release of the
# tool cannot change what is asked of the code. A reason stands beside everything that is not the tool's default.
version: "2"

run:
  timeout: 10m # a cold build on two cores
  tests: true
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
    - testifylint # in case somebody brings testify in: it would be the first assertion library here
    - thelper
    - usetesting

  # Looked at and left out:
  #   contextcheck    what cleans up outlives its caller's context on purpose, and has a bound of its own
  #   err113          every error would need a sentinel, also those that no caller tells apart
  #   exhaustive      a default branch says what happens to the rest; the zero value is invalid by design
  #   exhaustruct     the zero value of an options field means its default, and says so
  #   gochecknoglobals  tables, and bounds that Go has no constants for, look mutable to it; reassign watches writes
  #   gosec           its findings here are file modes of public results and conversions that tests hold in range
  #   ireturn         the broker port returns interfaces on purpose
  #   lll             gofmt and the eye; comments are wrapped at 120, a signature may be longer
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
      lines: 70
      statements: 50
      ignore-comments: true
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
          msg: print to the writer that was handed in

    gocritic:
      enabled-tags: [diagnostic, performance]
      disabled-checks:
        - filepathJoin # paths inside a Debian tree are written whole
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

    # The direction of imports. Strict lists name all that a package may use, so a new edge is a decision that shows in
    # this file. Tests may look further, but for the two sides of the path, which never see each other.
    depguard:
      rules:
        leaves: # pure: no broker, no database, no other package of this module
          list-mode: strict
          files:
            - "**/internal/broker/rabbit/frame/*.go"
            - "**/internal/envelope/*.go"
            - "**/internal/plan/queueing/*.go"
            - "**/internal/secret/*.go"
            - "**/internal/sparse/*.go"
            - "**/internal/topology/*.go"
            - "**/loadgen/random/*.go"
            - "**/workers/breaker/*.go"
            - "**/workers/scale/*.go"
            - "**/workers/retry/*.go"
            - "**/workers/service/*.go"
            - "!$test"
          allow: [$gostd]
        system-calls: # the same, with those that package syscall lacks
          list-mode: strict
          files: ["**/internal/rawio/*.go", "!$test"]
          allow: [$gostd, golang.org/x/sys/unix$]
        arrivals: # the same, and they can be read from a file
          list-mode: strict
          files: ["**/loadgen/arrival/*.go", "!$test"]
          allow: [$gostd, spillway/internal/intake$]
        files: # every reader of people's files imports it, so it imports nothing of this module
          list-mode: strict
          files: ["**/internal/intake/*.go", "!$test"]
          allow: [$gostd, golang.org/x/text]
        statistics: # pure as well, with the rank-sum test that benchstat uses
          list-mode: strict
          files: ["**/internal/stats/*.go", "!$test"]
          allow: [$gostd, github.com/aclements/go-moremath/stats$]
        simulation: # pure: the decisions of production on a virtual clock, and none of what carries them out
          list-mode: strict
          files: ["**/internal/plan/sim/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/HdrHistogram/hdrhistogram-go$
            - spillway/loadgen/arrival$
            - spillway/workers/breaker$
            - spillway/workers/retry$
            - spillway/workers/service$
        settings: # pure: what a profile means to the leaves
          list-mode: strict
          files: ["**/internal/settings/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/profile$
            - spillway/internal/topology$
            - spillway/loadgen/arrival$
            - spillway/workers/breaker$
            - spillway/workers/retry$
            - spillway/workers/service$
        port: # the broker as load side and workers see it
          list-mode: strict
          files: ["**/internal/broker/*.go", "!$test"]
          allow: [$gostd, spillway/internal/envelope$]
        control-port: # the broker as a run makes, reads and breaks it
          list-mode: strict
          files: ["**/internal/broker/admin/*.go", "!$test"]
          allow: [$gostd, spillway/internal/broker$, spillway/internal/envelope$, spillway/internal/topology$]
        driver: # the only place that knows the AMQP client, with the stack's readiness probe
          list-mode: strict
          files: ["**/internal/broker/rabbit/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/rabbitmq/amqp091-go$
            - golang.org/x/sync/errgroup$
            - spillway/internal/address$
            - spillway/internal/broker$
            - spillway/internal/broker/admin$
            - spillway/internal/broker/rabbit/frame$
            - spillway/internal/envelope$
            - spillway/internal/rawio$
            - spillway/internal/topology$
        jetstream: # the same for NATS
          list-mode: strict
          files: ["**/internal/broker/jetstream/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/nats-io/nats.go
            - github.com/nats-io/nkeys
            - spillway/internal/address$
            - spillway/internal/broker$
            - spillway/internal/broker/admin$
            - spillway/internal/envelope$
            - spillway/internal/intake$
            - spillway/internal/rawio$
            - spillway/internal/topology$
        kafka: # the same for Kafka
          list-mode: strict
          files: ["**/internal/broker/kafka/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/twmb/franz-go
            - spillway/internal/address$
            - spillway/internal/broker$
            - spillway/internal/broker/admin$
            - spillway/internal/envelope$
            - spillway/internal/rawio$
            - spillway/internal/topology$
        sqs: # the same for Amazon SQS
          list-mode: strict
          files: ["**/internal/broker/sqs/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/aws/
            - spillway/internal/address$
            - spillway/internal/broker$
            - spillway/internal/broker/admin$
            - spillway/internal/envelope$
            - spillway/internal/intake$
            - spillway/internal/rawio$
            - spillway/internal/secret$
            - spillway/internal/topology$
        opening: # the only place that knows every driver
          list-mode: strict
          files: ["**/internal/broker/open/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/broker$
            - spillway/internal/broker/admin$
            - spillway/internal/broker/jetstream$
            - spillway/internal/broker/kafka$
            - spillway/internal/broker/rabbit$
            - spillway/internal/broker/sqs$
            - spillway/internal/envelope$
            - spillway/internal/profile$ # names of brokers, and what a run wants of one
        events: # the words that all observers share
          list-mode: strict
          files: ["**/internal/event/*.go", "!$test"]
          allow: [$gostd, spillway/internal/broker$]
        events-as-bytes: # the same words between processes
          list-mode: strict
          files: ["**/internal/event/wire/*.go", "!$test"]
          allow: [$gostd, spillway/internal/broker$, spillway/internal/event$]
        observers: # they hear events and drive nothing
          list-mode: strict
          files:
            - "**/internal/latency/*.go"
            - "**/internal/ledger/*.go"
            - "**/internal/storm/*.go"
            - "**/internal/metrics/*.go"
            - "!$test"
          allow:
            - $gostd
            - github.com/HdrHistogram/hdrhistogram-go$
            - github.com/prometheus/client_golang/prometheus
            - github.com/prometheus/client_model/go$ # a histogram in two forms
            - golang.org/x/sys/unix$ # to pass the socket of the metrics on
            - spillway/internal/broker$
            - spillway/internal/event$
            - spillway/internal/latency$ # shown by metrics as histograms
            - spillway/internal/ledger$ # its sums, the same
            - spillway/internal/result$ # the final values
            - spillway/internal/sparse$
            - spillway/workers/breaker$ # the names of its states, a closed set of labels
            - spillway/workers/retry$ # the reasons for parking, the same
        traces: # an observer that sends what it hears to a receiver
          list-mode: strict
          files: ["**/internal/trace/*.go", "!$test"]
          allow:
            - $gostd
            - go.opentelemetry.io/
            - google.golang.org/protobuf/
            - spillway/internal/address$
            - spillway/internal/broker$
            - spillway/internal/envelope$
            - spillway/internal/event$
            - spillway/internal/topology$ # names at the broker
            - spillway/workers/retry$ # the reasons for parking
        upload: # knows folders, and nothing of runs
          list-mode: strict
          files: ["**/internal/upload/*.go", "!$test"]
          allow: [$gostd, spillway/internal/address$]
        tracing: # a part, which imports no other
          list-mode: strict
          files: ["**/internal/experiment/tracing/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/experiment/part$
            - spillway/internal/ledger$
            - spillway/internal/result$
            - spillway/internal/trace$
            - spillway/internal/verdict$
        part: # what the parts of a run know of it
          list-mode: strict
          files: ["**/internal/experiment/part/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/ledger$
            - spillway/internal/postgres$
            - spillway/internal/result$
            - spillway/internal/verdict$
            - spillway/loadgen/outbox$ # what relays counted
        host: # a part, which imports no other
          list-mode: strict
          files: ["**/internal/experiment/host/*.go", "!$test"]
          allow: [$gostd, spillway/internal/experiment/part$, spillway/internal/result$, spillway/internal/verdict$]
        load: # another
          list-mode: strict
          files: ["**/internal/experiment/load/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/broker$
            - spillway/internal/envelope$
            - spillway/internal/event$
            - spillway/internal/experiment/part$
            - spillway/internal/intake$
            - spillway/internal/latency$
            - spillway/internal/ledger$
            - spillway/internal/metrics$
            - spillway/internal/migration$
            - spillway/internal/postgres$
            - spillway/internal/profile$
            - spillway/internal/rawio$
            - spillway/internal/result$
            - spillway/internal/settings$
            - spillway/internal/topology$
            - spillway/internal/verdict$
            - spillway/loadgen
        wiretap: # reads frames, and knows nothing of runs
          list-mode: strict
          files: ["**/internal/wiretap/*.go", "!$test"]
          allow: [$gostd, spillway/internal/broker/rabbit/frame$, spillway/internal/envelope$, spillway/internal/rawio$]
        service: # and another: the user's own service
          list-mode: strict
          files: ["**/internal/experiment/service/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/jackc/pgx/v5
            - spillway/internal/broker$
            - spillway/internal/broker/admin$
            - spillway/internal/child$
            - spillway/internal/cleanup$ # ends its processes when this one is killed
            - spillway/internal/envelope$
            - spillway/internal/event$
            - spillway/internal/experiment/part$
            - spillway/internal/ledger$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/secret$
            - spillway/internal/sparse$
            - spillway/internal/topology$
            - spillway/internal/verdict$
            - spillway/internal/wiretap$
        instances: # both ends of a connection: the lead's is a part, the other's joins those that it needs
          list-mode: strict
          files: ["**/internal/experiment/instances/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/address$
            - spillway/internal/broker$
            - spillway/internal/broker/admin$
            - spillway/internal/broker/open$ # an instance opens its own connections
            - spillway/internal/event$
            - spillway/internal/event/wire$
            - spillway/internal/experiment/host$
            - spillway/internal/experiment/load$
            - spillway/internal/experiment/part$
            - spillway/internal/experiment/workergroup$
            - spillway/internal/metrics$ # what they show of it
            - spillway/internal/postgres$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/topology$
            - spillway/internal/verdict$
            - spillway/workers
        inventory: # and another
          list-mode: strict
          files: ["**/internal/experiment/inventory/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/jackc/pgx/v5/pgtype$
            - spillway/internal/broker$
            - spillway/internal/envelope$
            - spillway/internal/event$
            - spillway/internal/experiment/part$
            - spillway/internal/child$
            - spillway/internal/ledger$
            - spillway/internal/metrics$
            - spillway/internal/postgres$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/sparse$
            - spillway/internal/verdict$
            - spillway/loadgen/outbox$
            - spillway/workers/effect$
            - spillway/workers/inbox$
        verdict: # decides by what it is told
          list-mode: strict
          files: ["**/internal/verdict/*.go", "!$test"]
          allow: [$gostd, spillway/internal/profile$, spillway/internal/result$]
        loadgen:
          list-mode: strict
          files: ["**/loadgen/*.go", "**/loadgen/publish/*.go", "!$test"]
          allow:
            - $gostd
            - golang.org/x/sync
            - golang.org/x/time
            - spillway/internal/broker$
            - spillway/internal/envelope$
            - spillway/internal/event$
            - spillway/internal/postgres$ # for the outbox
            - spillway/internal/rawio$
            - spillway/loadgen
        workers:
          list-mode: strict
          files: ["**/workers/*.go", "!$test"]
          allow:
            - $gostd
            - golang.org/x/sync
            - golang.org/x/time
            - spillway/internal/broker$
            - spillway/internal/envelope$
            - spillway/internal/event$
            - spillway/internal/postgres$
            - spillway/workers
        stages: # an observer
          list-mode: strict
          files: ["**/internal/stages/*.go", "!$test"]
          allow: [$gostd, spillway/internal/broker$, spillway/internal/event$, spillway/internal/result$]
        utilization: # a part
          list-mode: strict
          files: ["**/internal/experiment/utilization/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/broker$
            - spillway/internal/experiment/part$
            - spillway/internal/ledger$
            - spillway/internal/postgres$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/stages$
            - spillway/internal/verdict$
            - spillway/internal/wiretap$
        monitor: # and another
          list-mode: strict
          files: ["**/internal/experiment/monitor/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/prometheus/client_golang/prometheus$
            - github.com/prometheus/client_model/go$
            - spillway/internal/broker$
            - spillway/internal/event$
            - spillway/internal/experiment/part$
            - spillway/internal/lastscrape$
            - spillway/internal/latency$
            - spillway/internal/ledger$
            - spillway/internal/live$
            - spillway/internal/metrics$
            - spillway/internal/postgres$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/topology$
            - spillway/internal/verdict$
            - spillway/loadgen/arrival$
        breaking: # and another, which acts on servers through package fault
          list-mode: strict
          files: ["**/internal/experiment/faults/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/broker$
            - spillway/internal/broker/admin$
            - spillway/internal/envelope$
            - spillway/internal/event$
            - spillway/internal/experiment/part$
            - spillway/internal/fault$
            - spillway/internal/ledger$
            - spillway/internal/postgres$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/settings$
            - spillway/internal/stack$
            - spillway/internal/storm$
            - spillway/internal/topology$
            - spillway/internal/verdict$
            - spillway/internal/wiretap$
            - spillway/workers$
            - spillway/workers/service$
        workergroup: # and another: the workers, in this process or in others
          list-mode: strict
          files: ["**/internal/experiment/workergroup/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/jackc/pgx/v5/pgxpool$
            - golang.org/x/sync
            - golang.org/x/sys/unix$ # the machine's monotonic clock
            - spillway/internal/broker$
            - spillway/internal/broker/open$ # a process of workers opens its own connections
            - spillway/internal/child$
            - spillway/internal/event$
            - spillway/internal/event/wire$
            - spillway/internal/experiment/part$
            - spillway/internal/postgres$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/settings$
            - spillway/internal/topology$
            - spillway/internal/verdict$
            - spillway/workers
        inbox: # the database's half of a worker: it has never heard of a broker
          list-mode: strict
          files: ["**/workers/inbox/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/jackc/pgx/v5
            - spillway/internal/envelope$
            - spillway/internal/event$
            - spillway/internal/postgres$
        effect: # what handlers do outside the database
          list-mode: strict
          files: ["**/workers/effect/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/jackc/pgx/v5
            - spillway/internal/broker$ # waits that end with a context
            - spillway/internal/child$
        alone: # children of this process, which know nothing of spillway
          list-mode: strict
          files: ["**/internal/child/*.go", "!$test"]
          allow: [$gostd]
        load-side-in-tests:
          list-mode: lax
          files: ["**/loadgen/**"]
          deny:
            - { pkg: spillway/workers, desc: the two sides of the path never see each other }
            - { pkg: spillway/internal/broker/rabbit, desc: loadgen speaks the port; a driver is handed in }
          allow: [spillway/internal/broker/rabbit/rabbittest$] # a real broker for tests
        service-side-in-tests:
          list-mode: lax
          files: ["**/workers/**"]
          deny:
            - { pkg: spillway/loadgen, desc: the two sides of the path never see each other }
            - { pkg: spillway/internal/broker/rabbit, desc: workers speak the port; a driver is handed in }
          allow: [spillway/internal/broker/rabbit/rabbittest$]
        migrations: # reads SQL, and applies it on a connection that it is given
          list-mode: strict
          files: ["**/internal/migration/*.go", "!$test"]
          allow: [$gostd, github.com/jackc/pgx/v5/pgconn$, spillway/internal/intake$, spillway/internal/secret$]
        database:
          list-mode: strict
          files: ["**/internal/postgres/*.go", "!$test"]
          allow: [$gostd, github.com/jackc/pgx/v5, spillway/internal/address$, spillway/internal/envelope$, spillway/internal/rawio$]
        faults: # they act on servers and workers through functions
          list-mode: strict
          files: ["**/internal/fault/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/Shopify/toxiproxy/v2$ # the network's faults
            - github.com/Shopify/toxiproxy/v2/toxics$
            - github.com/prometheus/client_golang/prometheus$ # the proxy wants a registry
            - github.com/rs/zerolog$ # and a logger: one that says nothing
            - spillway/internal/broker$
            - spillway/internal/event$
            - spillway/internal/rawio$
        stack: # knows no message and no profile
          list-mode: lax
          files: ["**/internal/stack/**", "!**/debiantest/**", "!$test"]
          allow: [spillway/internal/child$, spillway/internal/stack/debian$]
          deny: [{ pkg: spillway/, desc: the stack runs servers and knows nothing of what they are used for }]
        profiles: # a profile knows no server and no result
          list-mode: strict
          files: ["**/internal/profile/*.go", "!$test"]
          allow: [$gostd, github.com/goccy/go-yaml, spillway/internal/envelope$, spillway/internal/intake$, spillway/internal/secret$]
        auditor: # makes an account of its own: neither the ledger, nor the audit, nor the driver has a part in it
          list-mode: strict
          files: ["**/internal/auditor/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/aws/
            - github.com/jackc/pgx/v5$
            - github.com/nats-io/nats.go
            - github.com/rabbitmq/amqp091-go$
            - github.com/twmb/franz-go
            - spillway/internal/address$
            - spillway/internal/broker$ # the names of outcomes
            - spillway/internal/event$
            - spillway/internal/intake$
            - spillway/internal/result$
        results: # analysis reads files; it never imports running code
          list-mode: strict
          files: ["**/internal/result/*.go", "!$test"]
          allow: [$gostd, spillway/internal/intake$, spillway/internal/latency$, spillway/internal/profile$, spillway/internal/secret$]
        diagnoses: # an observer
          list-mode: strict
          files: ["**/internal/diagnosis/*.go", "!$test"]
          allow: [$gostd, spillway/internal/event$, spillway/internal/ledger$, spillway/internal/result$, spillway/internal/sparse$, spillway/internal/wiretap$]
        journals: # the files of the messages with a problem; it never imports running code
          list-mode: strict
          files: ["**/internal/journal/*.go", "!$test"]
          allow: [$gostd, spillway/internal/envelope$, spillway/internal/intake$, spillway/internal/profile$, spillway/internal/result$, spillway/internal/secret$]
        recording: # an observer
          list-mode: strict
          files: ["**/internal/journal/recorder/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/broker$
            - spillway/internal/envelope$
            - spillway/internal/event$
            - spillway/internal/journal$
            - spillway/internal/ledger$
            - spillway/internal/result$
            - spillway/internal/sparse$
            - spillway/internal/wiretap$
        reports:
          list-mode: strict
          files: ["**/internal/report/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/yuin/goldmark # the definitions are a page of docs
            - golang.org/x/sync/errgroup$
            - spillway/docs$
            - spillway/internal/compare$
            - spillway/internal/gate$
            - spillway/internal/intake$
            - spillway/internal/journal$
            - spillway/internal/latency$
            - spillway/internal/plan$
            - spillway/internal/profile$
            - spillway/internal/result$
            - spillway/internal/search$
            - spillway/internal/stats$
            - spillway/internal/sweep$
            - spillway/internal/web$
        pages: # scripts and styles; what they show is written by others
          list-mode: strict
          files: ["**/internal/web/*.go", "!$test"]
          allow: [$gostd]
        live-page: # is told of a run, and asks nothing
          list-mode: strict
          files: ["**/internal/live/*.go", "!$test"]
          allow: [$gostd, spillway/internal/result$, spillway/internal/web$]
        browsers:
          list-mode: lax
          files: ["**/*.go", "!**/internal/web/webtest/*.go", "!$test"]
          deny:
            - { pkg: github.com/chromedp, desc: a browser is for tests only }
            - { pkg: spillway/internal/web/webtest, desc: a browser is for tests only }
        dashboards: # made by a test, never by the program
          list-mode: strict
          files: ["**/grafana/*.go", "!$test"]
          allow: [$gostd, github.com/grafana/grafana-foundation-sdk/go]
        bottlenecks: # pure
          list-mode: strict
          files: ["**/internal/bottleneck/*.go", "!$test"]
          allow: [$gostd, spillway/internal/profile$, spillway/internal/result$]
        searching: # the same
          list-mode: strict
          files: ["**/internal/search/*.go", "!$test"]
          allow: [$gostd, spillway/internal/profile$, spillway/internal/result$, spillway/internal/stats$, spillway/workers/retry$]
        sweeping: # the same, with comparisons
          list-mode: strict
          files: ["**/internal/sweep/*.go", "!$test"]
          allow: [$gostd, spillway/internal/compare$, spillway/internal/profile$, spillway/internal/result$, spillway/internal/stats$]
        planning: # the same, with what is pure
          list-mode: strict
          files: ["**/internal/plan/*.go", "!$test"]
          allow:
            - $gostd
            - spillway/internal/settings$
            - spillway/internal/latency$
            - spillway/internal/profile$
            - spillway/internal/plan/queueing$
            - spillway/internal/result$
            - spillway/internal/plan/sim$
            - spillway/internal/storm$ # a storm is measured in a simulation as it is in a run
            - spillway/internal/topology$
            - spillway/loadgen/arrival$
            - spillway/workers/service$
        comparisons: # the same, with the statistics
          list-mode: strict
          files: ["**/internal/compare/*.go", "**/internal/gate/*.go", "!$test"]
          allow: [$gostd, spillway/internal/compare$, spillway/internal/intake$, spillway/internal/profile$, spillway/internal/result$, spillway/internal/stats$]
        who-starts-servers:
          list-mode: lax
          files:
            - "**/*.go"
            - "!**/internal/stack/**"
            - "!**/internal/experiment/**"
            - "!**/internal/cli/**"
            - "!**/internal/broker/jetstream/jetstreamtest/**"
            - "!**/cmd/**"
            - "!**/internal/broker/brokertest/**" # its tests break one
            - "!$test"
          deny: [{ pkg: spillway/internal/stack, desc: "cli and experiment hold the stack; take a Control" }]
        single-goroutine: # tested without the race detector (tools/test.sh)
          list-mode: lax
          files:
            - "**/internal/compare/*.go"
            - "**/internal/drill/*.go"
            - "**/internal/gate/*.go"
            - "**/internal/intake/*.go"
            - "**/internal/plan/*.go"
            - "**/internal/search/*.go"
            - "**/internal/plan/sim/*.go"
            - "**/internal/sparse/*.go"
            - "**/internal/stats/*.go"
            - "**/internal/sweep/*.go"
            - "**/internal/topology/*.go"
            - "**/internal/worlds/*.go"
            - "**/loadgen/arrival/*.go"
            - "**/loadgen/captured/*.go"
            - "**/loadgen/random/*.go"
            - "**/loadgen/template/*.go"
            - "**/tools/lab/growth/*.go"
            - "**/tools/lab/known/*.go"
            - "**/workers/breaker/*.go"
          deny:
            - { pkg: sync, desc: take the package out of `alone` or `covered_alone` in tools/test.sh before it shares state between goroutines }
            - { pkg: golang.org/x/sync, desc: the same }
        tap: # the independent observer of make calibrate
          list-mode: strict
          files: ["**/tools/lab/tap/*.go", "!$test"]
          allow: [$gostd]
        who-runs-experiments:
          list-mode: lax
          files: ["**/*.go", "!**/internal/cli/**", "!**/cmd/**", "!$test"]
          deny:
            - { pkg: spillway/internal/cli, desc: the command line is the root of the graph; only cmd imports it }
        who-knows-drivers:
          list-mode: lax
          files:
            - "**/*.go"
            - "!**/internal/broker/rabbit/**"
            - "!**/internal/stack/**" # asks whether a server is ready
            - "!**/internal/auditor/**" # shares no code with the driver, on purpose
            - "!$test"
          deny: [{ pkg: github.com/rabbitmq/amqp091-go, desc: speak the port in internal/broker }]
        who-knows-brokers:
          list-mode: lax
          files: ["**/*.go", "!**/internal/broker/**", "!**/internal/wiretap/**", "!**/tools/**", "!$test"]
          deny:
            - { pkg: spillway/internal/broker/rabbit, desc: open a broker with internal/broker/open }
            - { pkg: spillway/internal/broker/jetstream, desc: the same }
            - { pkg: spillway/internal/broker/kafka, desc: the same }
            - { pkg: spillway/internal/broker/sqs, desc: the same }
        who-knows-nats:
          list-mode: lax
          files: ["**/*.go", "!**/internal/broker/jetstream/**", "!**/internal/stack/**", "!**/internal/auditor/**", "!**/examples/**", "!$test"]
          deny: [{ pkg: github.com/nats-io, desc: speak the port in internal/broker }]

  exclusions:
    generated: strict
    rules:
      # The places that end the process, and the test mains, which have to.
      - { linters: [forbidigo], path: ^(cmd|tools)/, text: os\.Exit }
      - { linters: [forbidigo], path: main_test\.go$, text: os\.Exit }
      # Tests wait on conditions in small sleeps, bounded by a deadline; outside tests nothing sleeps.
      - { linters: [forbidigo, noctx], path: '(_test\.go$|(postgres|rabbit)test/)', text: 'time\.|net\.' }
      # What was only read, or is being given up, may close as it likes; what was written is closed with a check.
      - { linters: [errcheck], source: "^\\s*defer .*\\.Close\\(" }
      - { linters: [errcheck], source: "^\\s*defer os\\.Remove" }
      # A line for people that cannot be printed must not stop the work.
      - { linters: [errcheck], text: "fmt\\.Fprint" }
      # Tests are lists of cases: long, flat, and with values in line.
      - { linters: [funlen, cyclop, gocognit, errcheck, noctx, unparam], path: _test\.go$ }
      - { linters: [gocritic], path: _test\.go$, text: stringXbytes } # texts print better when they differ
      - { linters: [thelper], path: ^internal/broker/brokertest/ } # its functions are tests, and no helpers
      - { linters: [thelper], source: 'func\(\w+ \*testing\.' } # a function literal is a case of its test, not a helper
      - { linters: [paralleltest], path: ^internal/broker/producer_test\.go$ } # its inBubble calls t.Parallel
      # The second schema of dashboards is for Grafana 13 on; files for provisioning are read in the first by all versions.
      - { linters: [staticcheck], path: ^grafana/, text: "SA1019: .*Prefer using dashboardv2" }
      # Names: a list of problems is an error by its method, and Debian is a name.
      - { linters: [errname], path: ^internal/profile/words\.go$, text: Problems }
      - { linters: [staticcheck], path: ^internal/stack/, source: '"Debian ', text: ST1005 }
      - { linters: [unparam], path: ^internal/profile/field\.go$, text: above } # from and above are a pair

formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [spillway]
