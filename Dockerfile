# spillway alone, for servers that are somewhere else: `docker compose run --rm spillway run steady`. It starts no servers.
FROM golang:1.27-bookworm AS build
ENV GOCACHE=/cache
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# Commands with several runs keep their lock in /tmp. COPY keeps the mode only of a directory below its source.
RUN CGO_ENABLED=0 make build && mkdir /empty && mkdir -m 1777 /empty/tmp

FROM scratch
COPY --from=build /empty/ /
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /src/bin/spillway /spillway
WORKDIR /work
ENV HOME=/work
USER 65532:65532
ENTRYPOINT ["/spillway"]
